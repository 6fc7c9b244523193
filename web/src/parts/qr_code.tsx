import { generate } from "lean-qr";

/** A QR code of *text*. It is black on white in every theme, as scanners expect. */
export function QrCode({ text, label }: { text: string; label: string }) {
  const image = generate(text).toDataURL({ on: [0, 0, 0], off: [255, 255, 255], scale: 4 });
  return <img class="qr-code" src={image} alt={label} />;
}
