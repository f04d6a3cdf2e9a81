package process

// ReleaseAll ends the reservations, which the garbage collector would end one by one.
func (p *Ports) ReleaseAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name := range p.held {
		p.release(name)
	}
}
