// A listing's comments and their replies.

import { signInLink } from "./account.js";
import { hasRole, me, post, remove } from "./api.js";
import { action, field, fill, form, h, integer, pagedList, time } from "./dom.js";

const RATINGS = [["", "No rating"], ...[5, 4, 3, 2, 1].map((stars) => [stars, `${stars} of 5`])];

function comment(item, ...children) {
  const canDelete = item.author === me()?.id || hasRole("operator");
  const element = h("li.comment",
    h("div.buttons", h("strong", item.authorName),
      item.rating && h("span.stars", { role: "img", "aria-label": `${item.rating} of 5 stars` }, "★".repeat(item.rating)),
      h("small", time(item.createdAt)),
      canDelete && action("Delete", () => remove(`/v1/comments/${item.id}`).then(() => element.remove()), ".link")),
    h("p.text", item.text), children);
  return element;
}

function thread(item, path) {
  const replies = h("div.replies");
  const load = async () => fill(replies,
    await pagedList(`/v1/comments/${item.id}/replies`, (reply) => comment(reply), "No replies yet."),
    me() && form("form.stack", ({ text }) => post(path, { text, replyTo: item.id }).then(load),
      field("Your reply", "text", { required: true }), h("div", h("button", "Post reply"))));
  const opener = (item.replies > 0 || me()) && action(item.replies ? `Replies (${item.replies})` : "Reply",
    () => load().then(() => opener.remove()), ".link");
  return comment(item, opener, replies);
}

// Fills `container`. `first` is the first page, which comes with the detail page.
export async function comments(car, container, first) {
  const path = `/v1/listings/${car.id}/comments`;
  const submit = async ({ text, rating }) => {
    await post(path, { text, rating: integer(rating) });
    await comments(car, container);
  };
  fill(container,
    await pagedList(path, (item) => thread(item, path), "No comments yet.", first),
    me()
      ? form("form.stack.composer", submit, field("Your comment", "text", { tag: "textarea", rows: 2, required: true }),
        h("div.inline", car.seller !== me().id && field("Rating", "rating", { options: RATINGS }), h("button", "Post comment")))
      : h("p.composer", h("a", { href: signInLink() }, "Sign in to comment")));
}
