// Copies text, also on pages that come over plain HTTP and so have no navigator.clipboard.

/** Copy *text*, and return whether that worked. If not, the element that *shows* it stays selected. */
export async function copyText(text: string, shows: Element): Promise<boolean> {
  getSelection()?.selectAllChildren(shows);
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return document.execCommand("copy");
  }
}
