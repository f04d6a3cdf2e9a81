-- typical.js for HAProxy's Lua, whose patterns have no alternatives. haproxy.cfg sets the headers.
local assets = { css = true, js = true, png = true, svg = true }

core.register_fetches("route", function(txn)
    local path = txn.sf:path()
    if assets[path:match("%.(%w+)$") or ""] or path:find("^/api/v%d+/") or not path:find("^/one/([%w_]*)") then
        return "two"
    end
    txn:set_var("txn.group", txn.f:req_cook("group") or "none")
    txn:set_var("txn.caching", "private")
    return "one"
end)
