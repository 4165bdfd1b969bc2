// The theme's search reads a leading hyphen as "without this word", so it would find neither
// --max-wait nor -TRYAGAIN. Inside a word, the index has a non-breaking hyphen (see hooks.py).
{
  const post = Worker.prototype.postMessage;

  /** @param {{ data?: unknown }} message A message to the search's worker. A query is a string. */
  Worker.prototype.postMessage = function (message) {
    if (typeof message.data !== "string") return post.call(this, message);
    const data = message.data.replace(/(^|[\s"])-+/g, "$1").replace(/([a-z])-(?=[a-z])/gi, "$1\u2011");
    return post.call(this, { ...message, data });
  };
}
