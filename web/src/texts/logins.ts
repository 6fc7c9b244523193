export const texts = {
  title: "Logins",
  ofEverybody: "Who is logged in",
  account: "Account",
  browser: "Browser",
  unknownBrowser: "Unknown browser",
  current: "this one",
  address: "Address",
  began: "First use",
  used: "Last use",
  until: "Valid until",
  end: "End",
};
