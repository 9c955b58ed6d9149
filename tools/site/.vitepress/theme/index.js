import { withBase } from "vitepress";
import DefaultTheme from "vitepress/theme";
import { h } from "vue";
import "./style.css";

/** Replaces the default theme's page, which is not accessible. */
const notFound = () =>
  h("main", { class: "vp-doc not-found" }, [
    h("h1", "Page not found"),
    h("p", h("a", { href: withBase("/docs/") }, "See all pages")),
  ]);

export default {
  extends: DefaultTheme,
  Layout: () => h(DefaultTheme.Layout, null, { "not-found": notFound }),
  enhanceApp({ router }) {
    // The playground is not one of VitePress' pages, so the browser must load it.
    router.onBeforeRouteChange = (to) => {
      if (!to.includes("/docs/playground.html")) return true;
      location.assign(to);
      return false;
    };
  },
};
