package app

import (
	"path/filepath"

	"outrider/sidecar/admin"
	"outrider/sidecar/app/internal/routing"
)

// ScriptText implements admin.Sidecar.
func (a *App) ScriptText() (admin.ScriptText, error) {
	script := a.active.Load().route.Versions()
	if script == nil {
		return admin.ScriptText{}, nil
	}
	t, err := script.Text()
	return admin.ScriptText{
		Script: routing.ScriptStatus(script, admin.Operator), Name: filepath.Base(t.File), Text: string(t.Text), Base: t.Hash, Files: t.Files,
	}, err
}

// TryScript implements admin.Sidecar.
func (a *App) TryScript(d admin.Draft) (admin.DraftReport, error) {
	script := a.active.Load().route.Versions()
	if script == nil {
		return admin.DraftReport{}, routing.ErrNoScript
	}
	return routing.DraftReport(script.Try([]byte(d.Text))), nil
}

// SaveScript implements admin.Sidecar.
func (a *App) SaveScript(d admin.Draft) error {
	a.reloading.Lock()
	defer a.reloading.Unlock()
	script := a.active.Load().route.Versions()
	if script == nil {
		return routing.ErrNoScript
	}
	if fault := script.Try([]byte(d.Text)).Fault; fault != nil {
		return fault
	}
	err := script.Save([]byte(d.Text), d.Base)
	if err == nil {
		a.log.WithField("script", script.Status().File).Info("the script was saved through the admin listener")
	}
	return err
}

// Settings implements admin.Sidecar.
func (a *App) Settings() []admin.Setting {
	var all []admin.Setting
	for _, s := range a.active.Load().config.Settings() {
		all = append(all, admin.Setting(s))
	}
	return all
}
