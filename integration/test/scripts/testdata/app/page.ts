// An app with the DOM's types.
export const link = URL.createObjectURL(new Blob([new TextEncoder().encode('tea')]));
export const posted = fetch(new URL(link), { body: new URLSearchParams({ item: 'tea' }) });
export const subtle = crypto.subtle;
export const cloned: Parameters<typeof structuredClone> = [1, { transfer: [] }];
export const encodeInto: TextEncoder['encodeInto'] = () => ({} as TextEncoderEncodeIntoResult);
