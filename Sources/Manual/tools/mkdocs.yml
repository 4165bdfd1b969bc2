# The manual as a site. Build it with the script `build`; hooks.py adds the menu.
site_name: Downpour
docs_dir: ..
site_dir: ../../../.build-manual/site
exclude_docs: |
  /tools/
  /reference/examples.txt
# So that the pages also open from a disk.
use_directory_urls: false
strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
hooks: [hooks.py]

theme:
  name: material
  # Web fonts would come from another host.
  font: false
  palette: {primary: red, accent: red}
  features: [content.code.copy, navigation.indexes, navigation.tabs, navigation.sections, search.highlight]
extra_css: [images/site.css]
extra_javascript: [images/site.js]

plugins:
  # jieba puts U+200B between Chinese words.
  - search:
      lang: en
      separator: '[\s\u200b\-,:!=\[\]()"`/{}，。、：；（）“”？]+|\.(?!\d)'

markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # The same fragments as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
