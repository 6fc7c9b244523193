# The manual as a site.  scripts/build-manual builds it, and hooks.py adds the navigation.
site_name: dns-node manual
docs_dir: ../../../docs
use_directory_urls: false
hooks: [hooks.py]
extra_css: [assets/manual.css]
extra_javascript: [assets/manual.js]
extra:
  generator: false

theme:
  name: material
  custom_dir: theme
  font: false # The theme would load fonts from another host.
  features: [content.code.copy, navigation.footer, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}

plugins:
  - search:
      # A part of a dotted key, such as ttl_max_s, is found too.
      separator: '[\s\-,:!=\[\]()"`/]+|\.(?!\d)|&[lg]t;'

markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # as on GitHub
