-- loop.js for HAProxy's Lua.
local routes = { { "/api/", "two" }, { "/auth/", "two" }, { "/static/", "two" }, { "/one/", "one" } }

core.register_fetches("route", function(txn)
    local path = txn.sf:path()
    for _, route in ipairs(routes) do
        if path:sub(1, #route[1]) == route[1] then
            return route[2]
        end
    end
    return "two"
end)
