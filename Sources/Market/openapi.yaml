openapi: 3.0.3
info:
  title: Downpour Market
  version: "1"
  description: >-
    A live shop with shows and flash sales. Amounts are in fen and times in Unix milliseconds.
    Texts may not contain control characters, and bodies have at most 64 KiB. Every error is an
    RFC 9457 problem.
security: [{bearer: []}]

paths:
  # Operations
  /healthz:
    get:
      summary: The process is alive.
      security: []
      responses: {"200": {$ref: "#/components/responses/Status"}, default: {$ref: "#/components/responses/Problem"}}
  /readyz:
    get:
      summary: The copy can write to its database. `edge` and `streams` say whether it reaches the edge and the streaming server.
      security: []
      responses: {"200": {$ref: "#/components/responses/Status"}, default: {$ref: "#/components/responses/Problem"}}
  /metrics:
    get:
      summary: This copy's metrics. For operators, or with the metrics token.
      responses: {"200": {description: Prometheus text., content: {text/plain: {}}}, default: {$ref: "#/components/responses/Problem"}}
  /openapi.yaml:
    get:
      summary: This file.
      security: []
      responses:
        "200": {description: The file., content: {application/yaml: {}}}
  /v1/jobs:
    get:
      summary: The background jobs whose last attempt failed. For operators.
      parameters: [{$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200":
          description: A page of jobs.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  next: {$ref: "#/components/schemas/Id"}
                  items:
                    type: array
                    items:
                      type: object
                      required: [id, kind, key, attempts, error]
                      properties:
                        id: {$ref: "#/components/schemas/Id"}
                        kind: {type: string}
                        key: {type: string}
                        attempts: {type: integer}
                        error: {type: string}
        default: {$ref: "#/components/responses/Problem"}

  # Accounts
  /v1/accounts:
    post:
      summary: Registers an account and signs it in.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [email, password, name]
              properties:
                email: {$ref: "#/components/schemas/Email"}
                password: {type: string, minLength: 8, maxLength: 128}
                name: {type: string, minLength: 1, maxLength: 60}
                seller: {type: boolean, nullable: true}
      responses: {"201": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
    get:
      summary: Lists accounts, the newest first. For operators.
      parameters:
        - {name: id, in: query, schema: {$ref: "#/components/schemas/Id"}}
        - {name: state, in: query, schema: {type: string, enum: [active, banned, deleted]}}
        - {name: phone, in: query, schema: {type: string, minLength: 1, maxLength: 32}}
        - {name: email, in: query, schema: {$ref: "#/components/schemas/Email"}}
        - $ref: "#/components/parameters/cursor"
        - $ref: "#/components/parameters/limit"
      responses:
        "200":
          description: A page of accounts.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Account"}}
                  next: {$ref: "#/components/schemas/Id"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/accounts/{id}/roles:
    put:
      summary: Sets an account's roles. For operators. Every account stays a buyer.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [roles]
              properties:
                roles: {type: array, maxItems: 3, items: {$ref: "#/components/schemas/Role"}}
      responses: {"200": {$ref: "#/components/responses/Account"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/accounts/{id}/tags:
    put:
      summary: Sets an account's tags, which its next tokens carry. For operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [tags]
              properties:
                tags: {type: array, maxItems: 20, uniqueItems: true, items: {$ref: "#/components/schemas/Tag"}}
      responses: {"200": {$ref: "#/components/responses/Account"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/accounts/{id}/verification:
    parameters: [{$ref: "#/components/parameters/id"}]
    put:
      summary: Marks an account's address as verified. For operators.
      responses: {"200": {$ref: "#/components/responses/Account"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/accounts/{id}/ban:
    parameters: [{$ref: "#/components/parameters/id"}]
    put:
      summary: Bans an account, here and on the edge, and withdraws what it sells. For operators.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [reason]
              properties:
                reason: {type: string, minLength: 1, maxLength: 200}
      responses: {"200": {$ref: "#/components/responses/Account"}, default: {$ref: "#/components/responses/Problem"}}
    delete:
      summary: Lifts a ban. For operators.
      responses: {"200": {$ref: "#/components/responses/Account"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/verifications:
    post:
      summary: Verifies an address with the code that was sent to it.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code]
              properties:
                code: {type: string, minLength: 1, maxLength: 128}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}
  /v1/password-resets:
    post:
      summary: Sends a code to the address, if it has an account.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [email]
              properties:
                email: {$ref: "#/components/schemas/Email"}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}
  /v1/password-resets/completion:
    post:
      summary: Sets a password with that code, and ends all tokens.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code, newPassword]
              properties:
                code: {type: string, minLength: 1, maxLength: 128}
                newPassword: {type: string, minLength: 8, maxLength: 128}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}
  /v1/sessions:
    post:
      summary: Signs in.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [email, password]
              properties:
                email: {$ref: "#/components/schemas/Email"}
                password: {type: string, minLength: 1, maxLength: 128}
      responses: {"201": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/sign-in-methods:
    get:
      summary: The ways to sign in that this shop has, besides a password.
      security: []
      responses:
        "200":
          description: The ways.
          content:
            application/json:
              schema:
                type: object
                required: [phone, mail, verifiedShows]
                properties:
                  phone: {type: boolean}
                  mail: {type: boolean, description: The shop can mail codes.}
                  verifiedShows: {type: boolean, description: A show's rains and sales take only verified accounts.}
                  wechat:
                    type: object
                    required: [appId, authorizeURL, scriptURL]
                    properties:
                      appId: {type: string}
                      authorizeURL: {type: string}
                      scriptURL: {type: string}
                      provider: {type: string, description: The payment provider that has this app id.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/phone-codes:
    post:
      summary: Sends a code with which the number signs in.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [phone]
              properties:
                phone: {type: string, minLength: 1, maxLength: 32}
      responses: {"201": {$ref: "#/components/responses/CodeSent"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/sessions/phone:
    post:
      summary: Signs in with a number and its code. A new number gets an account, with `name`.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [phone, code]
              properties:
                phone: {type: string, minLength: 1, maxLength: 32}
                code: {type: string, minLength: 1, maxLength: 16}
                name: {type: string, minLength: 1, maxLength: 60, nullable: true}
      responses: {"201": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/sessions/wechat:
    post:
      summary: Signs in with WeChat. A new openid gets an account.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code]
              properties:
                code: {type: string, minLength: 1, maxLength: 512, description: "What WeChat's web authorisation put into the page's address."}
      responses: {"201": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/wechat/payers:
    post:
      summary: The openid with which the caller can pay inside WeChat, without linking it.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code]
              properties:
                code: {type: string, minLength: 1, maxLength: 512, description: "What WeChat's web authorisation put into the page's address."}
      responses:
        "200":
          description: The openid.
          content: {application/json: {schema: {type: object, required: [payer], properties: {payer: {type: string}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/wechat/signatures:
    post:
      summary: Signs a page's address for WeChat's JS-SDK.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [url]
              properties:
                url: {type: string, minLength: 1, maxLength: 2000}
      responses:
        "200":
          description: The arguments of wx.config.
          content: {application/json: {schema: {type: object, required: [appId, timestamp, nonceStr, signature], properties: {appId: {type: string}, timestamp: {type: integer}, nonceStr: {type: string}, signature: {type: string}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/codes:
    post:
      summary: Sends a code to a number or an address that is to be linked. With neither, it goes to the linked number, for a confirmation.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                phone: {type: string, minLength: 1, maxLength: 32, nullable: true}
                email: {type: string, minLength: 1, maxLength: 254, nullable: true}
      responses: {"201": {$ref: "#/components/responses/CodeSent"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me/confirmations:
    post:
      summary: Trades one proof that the user is present for a confirmation.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                password: {type: string, minLength: 1, maxLength: 128, nullable: true}
                code: {type: string, minLength: 1, maxLength: 16, nullable: true}
                wechatCode: {type: string, minLength: 1, maxLength: 512, nullable: true}
      responses:
        "201":
          description: The confirmation.
          content: {application/json: {schema: {type: object, required: [confirmation, expiresIn], properties: {confirmation: {type: string}, expiresIn: {type: integer}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/phone:
    put:
      summary: Links a number. Replacing one ends all other tokens.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [phone, code]
              properties:
                phone: {type: string, minLength: 1, maxLength: 32}
                code: {type: string, minLength: 1, maxLength: 16}
                password: {type: string, minLength: 1, maxLength: 128, nullable: true}
                confirmation: {$ref: "#/components/schemas/Confirmation"}
      responses: {"200": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me/phone/removal:
    post:
      summary: Unlinks the number, and ends all other tokens.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                password: {type: string, minLength: 1, maxLength: 128, nullable: true}
                confirmation: {$ref: "#/components/schemas/Confirmation"}
      responses: {"200": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me/wechat:
    put:
      summary: Links a WeChat account. Replacing one ends all other tokens.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code]
              properties:
                code: {type: string, minLength: 1, maxLength: 512, description: "What WeChat's web authorisation put into the page's address."}
                password: {type: string, minLength: 1, maxLength: 128, nullable: true}
                confirmation: {$ref: "#/components/schemas/Confirmation"}
      responses: {"200": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me/wechat/removal:
    post:
      summary: Unlinks WeChat, and ends all other tokens.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                password: {type: string, minLength: 1, maxLength: 128, nullable: true}
                confirmation: {$ref: "#/components/schemas/Confirmation"}
      responses: {"200": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me/email:
    put:
      summary: Gives an account that has none an address and a password.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [email, code, newPassword]
              properties:
                email: {$ref: "#/components/schemas/Email"}
                code: {type: string, minLength: 1, maxLength: 16}
                newPassword: {type: string, minLength: 8, maxLength: 128}
                confirmation: {$ref: "#/components/schemas/Confirmation"}
      responses: {"200": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/sessions/refresh:
    post:
      summary: Trades a refresh token for new tokens. A repeat within 5 minutes gets the same refresh token, until that one is used.
      security: []
      requestBody: {$ref: "#/components/requestBodies/RefreshToken"}
      responses: {"200": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/sessions/end:
    post:
      summary: Signs one device out, by ending its refresh token.
      security: []
      requestBody: {$ref: "#/components/requestBodies/RefreshToken"}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me:
    get:
      summary: The caller's account.
      responses: {"200": {$ref: "#/components/responses/Account"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me/password:
    put:
      summary: Changes the password, ends all tokens, and signs this device in again.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [password, newPassword]
              properties:
                password: {type: string, minLength: 1, maxLength: 128}
                newPassword: {type: string, minLength: 8, maxLength: 128}
      responses: {"200": {$ref: "#/components/responses/Session"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me/deletion:
    post:
      summary: Deletes the caller's account, unless it has money or open orders.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                password: {type: string, minLength: 1, maxLength: 128, nullable: true}
                confirmation: {$ref: "#/components/schemas/Confirmation"}
                forfeit: {type: boolean, description: "Gives up a balance of at most 10,000 fen.", nullable: true}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me/verification:
    post:
      summary: Sends a code to the caller's address, unless that is verified.
      responses:
        "200":
          description: The code itself. Only the demo replies so.
          content: {application/json: {schema: {type: object, required: [code], properties: {code: {type: string}}}}}
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/notices:
    get:
      summary: The caller's notices, the newest first, in the language of Accept-Language or else of the account.
      parameters: [{$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200":
          description: A page of notices.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  next: {$ref: "#/components/schemas/Id"}
                  items:
                    type: array
                    items:
                      type: object
                      required: [id, type, text, at]
                      properties:
                        id: {$ref: "#/components/schemas/Id"}
                        type: {type: string}
                        text: {type: string}
                        link: {type: string, description: The fragment of a page of the storefront.}
                        at: {type: integer}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/seller:
    post:
      summary: Makes the caller a seller.
      responses: {"200": {$ref: "#/components/responses/Account"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me/sessions:
    delete:
      summary: Signs out everywhere, and revokes the caller's tokens on the edge.
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}

  # Listings
  /v1/listings:
    post:
      summary: Submits a listing for review. For sellers.
      requestBody: {$ref: "#/components/requestBodies/Submission"}
      responses: {"201": {$ref: "#/components/responses/Listing"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/listings/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: A listing. Unless it is published or sold, only its seller and operators see it.
      security: [{}, {bearer: []}]
      responses: {"200": {$ref: "#/components/responses/Listing"}, default: {$ref: "#/components/responses/Problem"}}
    put:
      summary: Changes the caller's listing, which then waits for review again.
      requestBody: {$ref: "#/components/requestBodies/Submission"}
      responses: {"200": {$ref: "#/components/responses/Listing"}, default: {$ref: "#/components/responses/Problem"}}
    delete:
      summary: Withdraws a listing. For its seller and operators. Paid orders go on; unpaid ones cannot be paid.
      responses: {"200": {$ref: "#/components/responses/Listing"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/listings/{id}/approval:
    post:
      summary: Publishes a pending listing with three tags. For operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [version, tags]
              properties:
                version: {$ref: "#/components/schemas/Id"}
                tags: {type: array, minItems: 3, maxItems: 3, uniqueItems: true, items: {$ref: "#/components/schemas/Tag"}}
      responses: {"200": {$ref: "#/components/responses/Listing"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/listings/{id}/rejection:
    post:
      summary: Rejects a pending listing. For operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [version, reason]
              properties:
                version: {$ref: "#/components/schemas/Id"}
                reason: {type: string, minLength: 1, maxLength: 500}
      responses: {"200": {$ref: "#/components/responses/Listing"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/me/listings:
    get:
      summary: The caller's listings, the newest first.
      parameters: [{$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses: {"200": {$ref: "#/components/responses/Listings"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/review-queue:
    get:
      summary: The pending listings, the oldest first. For operators.
      parameters: [{$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses: {"200": {$ref: "#/components/responses/Listings"}, default: {$ref: "#/components/responses/Problem"}}
  /v1/listings/{id}/inspection:
    put:
      summary: Replaces the seller's grades. For operators other than the seller.
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [version, inspection]
              properties:
                version: {$ref: "#/components/schemas/Id"}
                inspection: {$ref: "#/components/schemas/Inspection"}
      responses:
        "200": {$ref: "#/components/responses/Listing"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/listings/{id}/take-down:
    post:
      summary: Withdraws a listing, also a sold one, and tells its seller why. For operators.
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [reason]
              properties:
                reason: {type: string, minLength: 1, maxLength: 500}
      responses:
        "200": {$ref: "#/components/responses/Listing"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/take-downs:
    get:
      summary: The listings or the products that operators took down, the newest first. For operators.
      parameters:
        - {name: kind, in: query, schema: {type: string, enum: [listings, products], default: listings}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200":
          description: A page of take-downs.
          content: {application/json: {schema: {type: object, required: [items], properties: {items: {type: array, items: {$ref: "#/components/schemas/TakeDown"}}, next: {type: integer}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/listings/{id}/test-drives:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: The coming hours for which the car is booked.
      security: []
      responses:
        "200":
          description: The start of each hour.
          content:
            application/json:
              schema: {type: object, required: [booked], properties: {booked: {type: array, items: {type: integer}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Books a test drive for a full hour in the next 30 days.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [startsAt]
              properties:
                startsAt: {type: integer, minimum: 1, multipleOf: 3600000}
                contact: {type: string, minLength: 1, maxLength: 60, nullable: true, description: For the seller.}
      responses:
        "201": {description: The booking., content: {application/json: {schema: {$ref: "#/components/schemas/TestDrive"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/test-drives:
    get:
      summary: The test drives in which the caller is the buyer or the seller, the newest first.
      parameters: [{$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200":
          description: A page of bookings.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/TestDrive"}}
                  next: {$ref: "#/components/schemas/Id"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/test-drives/{id}:
    delete:
      summary: Cancels a test drive. For its buyer and its seller.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}

  # Shows and messages
  /v1/me/host:
    get:
      summary: The caller's application to be a host.
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Host"}}}}
        "204": {description: The caller has not applied.}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Applies to be a host. For sellers. It changes nothing for an approved host.
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, required: [introduction], properties: {introduction: {type: string, minLength: 1, maxLength: 500}}}}}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Host"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/hosts:
    get:
      summary: The applications in one state, by default the pending ones. For operators.
      parameters:
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
        - {name: state, in: query, schema: {type: string, enum: [pending, approved, rejected]}}
      responses:
        "200": {description: A page., content: {application/json: {schema: {$ref: "#/components/schemas/HostPage"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/hosts/{id}/approval:
    post:
      summary: Lets an applicant host shows. For operators other than the applicant.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Host"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/hosts/{id}/rejection:
    post:
      summary: Rejects an applicant, or stops a host and ends the host's shows. For operators.
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, required: [reason], properties: {reason: {type: string, minLength: 1, maxLength: 200}}}}}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Host"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shows:
    get:
      summary: The live or the scheduled shows, the newest first. The reply may be half a second old.
      security: []
      parameters:
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
        - {name: state, in: query, schema: {type: string, enum: [live, scheduled], default: live}}
      responses:
        "200": {description: A page., content: {application/json: {schema: {$ref: "#/components/schemas/ShowPage"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Schedules a show. For hosts.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ShowDraft"}}}
      responses:
        "201": {description: Created., content: {application/json: {schema: {$ref: "#/components/schemas/Show"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shows/{id}:
    get:
      summary: A show. The reply may be half a second old.
      security: []
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Show"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Edits a show that has not ended. For its host.
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ShowDraft"}}}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Show"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shows/{id}/start:
    post:
      summary: Goes live, which opens the room and tells the followers. For the host.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Show"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shows/{id}/end:
    post:
      summary: Ends or cancels a show, and ends its sales. For its host and operators.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Show"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shows/{id}/sales:
    post:
      summary: Creates a sale as `POST /v1/sales` does, in the show's room. For the host.
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/SaleDraft"}}}
      responses:
        "201": {description: Created., content: {application/json: {schema: {$ref: "#/components/schemas/Sale"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shows/{id}/pin:
    put:
      summary: Pins the sale that the host is explaining. The room gets the event `show.pin`, with `pinnedSale` and `pinVersion`.
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, required: [sale], properties: {sale: {$ref: "#/components/schemas/Id"}}}}}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Show"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Removes the pin. For the host.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Show"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gifts:
    get:
      summary: The edge's catalogue of gifts, the cheapest first. For operators.
      responses:
        "200": {description: All gifts., content: {application/json: {schema: {type: object, required: [items], properties: {items: {type: array, items: {$ref: "#/components/schemas/Gift"}}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/gifts/{id}:
    put:
      summary: Adds or changes a gift. A gift cannot be removed. For operators.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string, minLength: 1, maxLength: 64}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name, price, share]
              properties:
                name: {type: string, minLength: 1, maxLength: 64, description: At most 64 bytes.}
                price: {type: integer, minimum: 1, maximum: 100000000}
                share: {type: integer, minimum: 0, maximum: 10000}
      responses:
        "200": {description: The gift., content: {application/json: {schema: {$ref: "#/components/schemas/Gift"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/starter-gifts:
    post:
      summary: Adds those gifts of the starting set that the catalogue lacks. For operators.
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shows/{id}/rains:
    post:
      summary: Rains red packets from the host's wallet. `countdown` is in seconds, and `limit` is for each viewer.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: Idempotency-Key, in: header, required: true, schema: {type: string, minLength: 1, maxLength: 64}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ShowRain"}}}
      responses:
        "201": {description: Created., content: {application/json: {schema: {type: object, additionalProperties: false, required: [id], properties: {id: {type: string}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shows/{id}/rains/{rain}:
    get:
      summary: How much of a rain has been won. For the host.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: rain, in: path, required: true, schema: {type: string}}
      responses:
        "200":
          description: The present state.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [state, amount, count, granted, grantedAmount, returnedAmount]
                properties:
                  state: {type: string, enum: [scheduled, open, paused, closing, closed]}
                  amount: {type: integer}
                  count: {type: integer}
                  granted: {type: integer, description: The packets that were won.}
                  grantedAmount: {type: integer}
                  returnedAmount: {type: integer, description: What went back to the host when it closed.}
                  opensAt: {type: integer}
                  closesAt: {type: integer}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shows/{id}/draws/{draw}:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {name: draw, in: path, required: true, description: The id of one of the show's rains or sales., schema: {type: string}}
    get:
      summary: The current round of a draw. For the host.
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/ShowDraw"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Extends a round by `extend` seconds, or without that draws it now. Status 409 if the round is not open.
      parameters:
        - {name: Idempotency-Key, in: header, required: true, schema: {type: string, minLength: 1, maxLength: 64}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [round]
              properties:
                round: {type: integer, minimum: 1, maximum: 999999}
                extend: {type: integer, minimum: 1, maximum: 3600}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/ShowDraw"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/shows:
    get:
      summary: The caller's shows, the newest first.
      parameters:
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: A page., content: {application/json: {schema: {$ref: "#/components/schemas/ShowPage"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/shows/{id}:
    get:
      summary: One of the caller's shows, always with its stream.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Show"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/shows/{id}/stream:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: Where the host sends the show's stream, and its state. Status 404 if the shop has no streaming server.
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Ingest"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Makes a new stream key. A stream that uses the former key is stopped. For the host.
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/Ingest"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/streams/authorization:
    post:
      summary: Decides who may publish on the streaming server or use its API. For MediaMTX's `authHTTPAddress`.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [action]
              properties:
                action: {type: string}
                path: {type: string}
                protocol: {type: string}
                ip: {type: string}
                query: {type: string}
                user: {type: string}
                password: {type: string}
      responses:
        "204": {description: It is allowed.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/follows:
    get:
      summary: The hosts that the caller follows.
      parameters:
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: A page., content: {application/json: {schema: {$ref: "#/components/schemas/FollowPage"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/follows/{id}:
    get:
      summary: Whether the caller follows a host.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The present state., content: {application/json: {schema: {type: object, additionalProperties: false, required: [following], properties: {following: {type: boolean}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Follows a host.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Stops following a host.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/conversations:
    get:
      summary: The caller's 200 latest conversations.
      responses:
        "200": {description: The present state., content: {application/json: {schema: {$ref: "#/components/schemas/ConversationPage"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/conversations/{id}:
    post:
      summary: Reports that the caller has sent, received or read direct messages with an account.
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, required: [activity], properties: {activity: {type: string, enum: [sent, received, read]}}}}}
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/support:
    get:
      summary: The caller's thread with customer service, the newest message first.
      parameters:
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: A page., content: {application/json: {schema: {$ref: "#/components/schemas/SupportMessagePage"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Writes to customer service.
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, required: [text], properties: {text: {type: string, minLength: 1, maxLength: 1000}}}}}
      responses:
        "201": {description: Created., content: {application/json: {schema: {type: object, additionalProperties: false, required: [id], properties: {id: {type: integer}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/support:
    get:
      summary: The first unanswered message of each thread, the oldest first. For operators.
      parameters:
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: A page., content: {application/json: {schema: {$ref: "#/components/schemas/SupportMessagePage"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/support/{id}:
    get:
      summary: An account's thread, the newest message first. For operators.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: A page., content: {application/json: {schema: {$ref: "#/components/schemas/SupportMessagePage"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Answers an account, which gets a notice. For operators.
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, required: [text], properties: {text: {type: string, minLength: 1, maxLength: 1000}}}}}
      responses:
        "201": {description: Created., content: {application/json: {schema: {type: object, additionalProperties: false, required: [id], properties: {id: {type: integer}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/support/{id}/resolution:
    post:
      summary: Takes an account's thread off the queue without an answer. For operators.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}

  # Photos and lists
  /v1/photos:
    post:
      summary: Uploads a JPEG, PNG, WebP, HEIC or AVIF image of up to 10 MiB. It is deleted unless it is used within a day.
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        "201":
          description: The photo.
          content: {application/json: {schema: {type: object, required: [id], properties: {id: {$ref: "#/components/schemas/PhotoId"}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/photos/{id}:
    get:
      summary: A photo, or one of the demo's drawings.
      security: []
      parameters:
        - {name: id, in: path, required: true, schema: {$ref: "#/components/schemas/PhotoId"}}
        - {name: size, in: query, description: At most 480 or 1600 pixels. A long picture keeps a width of 800., schema: {type: string, enum: [small, large], default: large}}
      responses:
        "200": {description: The image., content: {image/jpeg: {}, image/svg+xml: {}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Deletes a photo. For operators.
      parameters:
        - {name: id, in: path, required: true, schema: {$ref: "#/components/schemas/PhotoId"}}
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/lists/{kind}:
    get:
      summary: All entries of a list, the oldest first.
      security: []
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string, enum: [brands, series, cities, tags]}}
        - {name: brand, in: query, description: For series., schema: {type: string, minLength: 1, maxLength: 40}}
      responses:
        "200":
          description: The entries.
          content: {application/json: {schema: {type: object, required: [items], properties: {items: {type: array, items: {$ref: "#/components/schemas/ListEntry"}}}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Adds an entry, or replaces its aliases. For operators.
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string, enum: [brands, series, cities, tags]}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name]
              properties:
                name: {type: string, minLength: 1, maxLength: 40}
                brand: {type: string, minLength: 1, maxLength: 40, nullable: true, description: Required for a series.}
                aliases: {type: array, maxItems: 8, nullable: true, items: {type: string, minLength: 1, maxLength: 40}}
      responses:
        "200":
          description: The entry.
          content: {application/json: {schema: {$ref: "#/components/schemas/ListEntry"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/lists/{kind}/imports:
    post:
      summary: Adds the rows of a CSV file with the columns name, aliases and, for series, brand. For operators.
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string, enum: [brands, series, cities, tags]}}
        - $ref: "#/components/parameters/encoding"
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        "200":
          description: All rows were stored.
          content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/list-entries/{id}:
    delete:
      summary: Removes an entry from its list. For operators.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}

  # Search
  /v1/search:
    get:
      summary: Finds published listings that match the text and all filters. Bounds are inclusive.
      security: []
      parameters:
        - {name: q, in: query, description: Chinese or English words., schema: {type: string, maxLength: 100}}
        - {name: city, in: query, schema: {type: string, maxLength: 40}}
        - {name: brand, in: query, schema: {type: string, maxLength: 40}}
        - name: tags
          in: query
          description: A listing must have all of them.
          explode: false
          schema: {type: array, maxItems: 3, uniqueItems: true, items: {$ref: "#/components/schemas/Tag"}}
        - {name: minPrice, in: query, description: In fen., schema: {type: integer, minimum: 0, maximum: 10000000000}}
        - {name: maxPrice, in: query, description: In fen., schema: {type: integer, minimum: 0, maximum: 10000000000}}
        - {name: minMonths, in: query, description: The car's age., schema: {type: integer, minimum: 0, maximum: 1200}}
        - {name: maxMonths, in: query, description: The car's age., schema: {type: integer, minimum: 0, maximum: 1200}}
        - {name: minKm, in: query, description: The mileage., schema: {type: integer, minimum: 0, maximum: 10000000}}
        - {name: maxKm, in: query, description: The mileage., schema: {type: integer, minimum: 0, maximum: 10000000}}
        - name: sort
          in: query
          schema: {type: string, enum: [relevance, newest, price, -price, km, months], default: relevance}
        - {name: offset, in: query, schema: {type: integer, minimum: 0, maximum: 9900, default: 0}}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200":
          description: A page of the matches.
          content:
            application/json:
              schema:
                type: object
                required: [items, total, totalIsExact]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Listing"}}
                  total: {type: integer, minimum: 0, maximum: 10000}
                  totalIsExact: {type: boolean, description: "False if there are more than 10,000, or a new index is being filled."}
        default: {$ref: "#/components/responses/Problem"}
  /v1/search/products:
    get:
      summary: Finds published products by their title and description.
      security: []
      parameters:
        - {name: q, in: query, description: Chinese or English words., schema: {type: string, maxLength: 100}}
        - {name: minPrice, in: query, description: In fen., schema: {type: integer, minimum: 0, maximum: 10000000000}}
        - {name: maxPrice, in: query, description: In fen., schema: {type: integer, minimum: 0, maximum: 10000000000}}
        - {name: sort, in: query, schema: {type: string, enum: [relevance, newest, price, -price], default: relevance}}
        - {name: offset, in: query, schema: {type: integer, minimum: 0, maximum: 9900, default: 0}}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200":
          description: A page of the matches.
          content:
            application/json:
              schema:
                type: object
                required: [items, total, totalIsExact]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/ProductCard"}}
                  total: {type: integer, minimum: 0, maximum: 10000}
                  totalIsExact: {type: boolean}
        default: {$ref: "#/components/responses/Problem"}
  /v1/search/hosts:
    get:
      summary: Finds approved hosts by their name.
      security: []
      parameters:
        - {name: q, in: query, description: Chinese or English words., schema: {type: string, maxLength: 100}}
        - {name: offset, in: query, schema: {type: integer, minimum: 0, maximum: 9900, default: 0}}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200":
          description: A page of the matches.
          content:
            application/json:
              schema:
                type: object
                required: [items, total, totalIsExact]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Seller"}}
                  total: {type: integer, minimum: 0, maximum: 10000}
                  totalIsExact: {type: boolean}
        default: {$ref: "#/components/responses/Problem"}
  /v1/search/shows:
    get:
      summary: Finds live and scheduled shows by their title and their host's name.
      security: []
      parameters:
        - {name: q, in: query, description: Chinese or English words., schema: {type: string, maxLength: 100}}
        - {name: offset, in: query, schema: {type: integer, minimum: 0, maximum: 9900, default: 0}}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200":
          description: A page of the matches.
          content:
            application/json:
              schema:
                type: object
                required: [items, total, totalIsExact]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Show"}}
                  total: {type: integer, minimum: 0, maximum: 10000}
                  totalIsExact: {type: boolean}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sellers/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: A seller who is not banned, with the rating of all their products and their open shows.
      security: []
      responses:
        "200": {description: The seller., content: {application/json: {schema: {$ref: "#/components/schemas/SellerProfile"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sellers/{id}/products:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: A seller's published products, the newest first.
      security: []
      parameters: [{$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: A page of products., content: {application/json: {schema: {type: object, required: [items], properties: {items: {type: array, items: {$ref: "#/components/schemas/ProductCard"}}, next: {type: integer}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/search/index:
    get:
      summary: The state of the two indexes that this copy searches. For operators.
      responses:
        "200":
          description: The state.
          content:
            application/json:
              schema:
                type: object
                required: [engine, rebuilding, current]
                properties:
                  engine: {type: string, enum: [sqlite, opensearch]}
                  rebuilding: {type: boolean}
                  current: {type: boolean, description: The index has been given every change.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/search/index/rebuild:
    post:
      summary: Rebuilds the index from the database, while search keeps working. For operators.
      responses: {"202": {description: The copies will rebuild it.}, default: {$ref: "#/components/responses/Problem"}}

  # Recommendations
  /v1/listings/{id}/views:
    post:
      summary: Counts a view of a listing, unless the viewer is over the limit for this listing.
      security: [{}, {bearer: []}]
      parameters: [{$ref: "#/components/parameters/id"}]
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}
  /v1/recommendations:
    get:
      summary: Listings with the tags that the caller has viewed, or else popular ones.
      security: [{}, {bearer: []}]
      parameters: [{$ref: "#/components/parameters/limit"}]
      responses:
        "200":
          description: The listings, the best first.
          content:
            application/json:
              schema:
                type: object
                required: [source, items]
                properties:
                  source: {type: string, enum: [tags, popular]}
                  items: {type: array, items: {$ref: "#/components/schemas/Listing"}}
                  scores: {type: object, additionalProperties: {type: integer}, description: By tag; only with the source `tags`.}
        default: {$ref: "#/components/responses/Problem"}

  # Valuation
  /v1/valuations:
    post:
      summary: Values a car. Without newPrice, it is looked up by brand, series and model; an unknown model gets 422.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [km, months]
              anyOf: [{required: [newPrice, retention]}, {required: [brand, series, model]}]
              properties:
                newPrice: {type: integer, minimum: 1, maximum: 9007199254740991, nullable: true}
                brand: {type: string, minLength: 1, maxLength: 40, nullable: true}
                series: {type: string, minLength: 1, maxLength: 40, nullable: true}
                model: {type: string, minLength: 1, maxLength: 60, nullable: true}
                km: {type: integer, minimum: 0, maximum: 9007199254740991}
                months: {type: integer, minimum: 0, maximum: 9007199254740991}
                inspection: {type: array, minItems: 6, maxItems: 6, items: {type: integer, minimum: 0, maximum: 3}, nullable: true, description: No damage by default.}
                retention: {type: integer, minimum: 0, maximum: 10000, nullable: true, description: Basis points; the model's by default.}
      responses:
        "200": {description: The valuation., content: {application/json: {schema: {$ref: "#/components/schemas/Valuation"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/prices:
    get:
      summary: The price list of new cars, the oldest entry first.
      security: []
      parameters:
        - {name: brand, in: query, schema: {type: string, minLength: 1, maxLength: 40}}
        - {name: series, in: query, schema: {type: string, minLength: 1, maxLength: 40}}
        - $ref: "#/components/parameters/cursor"
        - $ref: "#/components/parameters/limit"
      responses:
        "200":
          description: A page of prices.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Price"}}
                  next: {$ref: "#/components/schemas/Id"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Adds a model to the price list, or changes its price. For operators.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [brand, series, model, newPrice]
              properties:
                brand: {type: string, minLength: 1, maxLength: 40}
                series: {type: string, minLength: 1, maxLength: 40}
                model: {type: string, minLength: 1, maxLength: 60}
                newPrice: {type: integer, minimum: 1, maximum: 9007199254740991}
                retention: {type: integer, minimum: 0, maximum: 10000, nullable: true, description: Basis points. Unchanged if absent.}
      responses:
        "200": {description: The entry., content: {application/json: {schema: {$ref: "#/components/schemas/Price"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/price-imports:
    post:
      summary: Stores the rows of a CSV file with the columns brand, series, model, yuan and retention. For operators.
      parameters:
        - $ref: "#/components/parameters/encoding"
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        "200":
          description: All rows were stored.
          content: {application/json: {schema: {$ref: "#/components/schemas/Import"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/prices/{id}:
    delete:
      summary: Removes a model from the price list. For operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}

  # Comments
  /v1/products/{id}/comments:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: A product's comments without their replies, the newest first.
      security: []
      parameters: [{$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: A page of comments., content: {application/json: {schema: {$ref: "#/components/schemas/Comments"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Adds a comment. For buyers who have received the product; its seller can reply.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [text]
              properties:
                text: {type: string, minLength: 1, maxLength: 1000}
                rating: {type: integer, minimum: 1, maximum: 5, nullable: true, description: Not in a reply.}
                replyTo: {type: integer, minimum: 1, maximum: 9007199254740991, nullable: true}
      responses:
        "201": {description: The comment as it was stored., content: {application/json: {schema: {$ref: "#/components/schemas/Comment"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/products/{id}/rating:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: A product's mean rating in hundredths of a star, and whether the caller may comment.
      security: [{}, {bearer: []}]
      responses:
        "200": {description: The rating., content: {application/json: {schema: {type: object, required: [rating, ratings, mayComment], properties: {rating: {type: integer}, ratings: {type: integer}, mayComment: {type: boolean}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/listings/{id}/comments:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: A listing's comments without their replies, the newest first.
      security: []
      parameters: [{$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: A page of comments., content: {application/json: {schema: {$ref: "#/components/schemas/Comments"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Adds a comment, with a rating or as a reply. A user's newest rating of a listing counts.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [text]
              properties:
                text: {type: string, minLength: 1, maxLength: 1000}
                rating: {type: integer, minimum: 1, maximum: 5, nullable: true, description: Not in a reply.}
                replyTo: {type: integer, minimum: 1, maximum: 9007199254740991, nullable: true}
      responses:
        "201": {description: The comment as it was stored., content: {application/json: {schema: {$ref: "#/components/schemas/Comment"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/comments/{id}/replies:
    get:
      summary: The replies to a comment, the oldest first.
      security: []
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: A page of replies., content: {application/json: {schema: {$ref: "#/components/schemas/Comments"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/comments/{id}:
    delete:
      summary: Deletes a comment with its replies. For its author and operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}

  # The detail page
  /v1/listings/{id}/detail:
    get:
      summary: A published or sold listing with its stock, valuation, first comments and similar cars.
      security: []
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200":
          description: The page. `missing` names the parts that failed or were late.
          headers:
            X-Cache: {required: true, schema: {type: string, enum: [hit, miss]}}
          content:
            application/json:
              schema:
                type: object
                required: [listing, sellerName, missing]
                properties:
                  listing: {$ref: "#/components/schemas/Listing"}
                  sellerName: {type: string}
                  offerPrice: {type: integer, description: The price in this week's offer.}
                  stock: {type: object, required: [available], properties: {available: {type: integer}}}
                  valuation: {$ref: "#/components/schemas/Valuation"}
                  comments: {$ref: "#/components/schemas/Comments"}
                  similar: {type: array, items: {$ref: "#/components/schemas/Listing"}}
                  missing: {type: array, items: {type: string, enum: [stock, valuation, comments, similar]}}
        default: {$ref: "#/components/responses/Problem"}

  # Cart, orders and coupons
  /v1/cart:
    get:
      summary: The caller's cart, with the units that are available.
      responses:
        "200": {description: The cart., content: {application/json: {schema: {$ref: "#/components/schemas/Cart"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cart/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    put:
      summary: Puts a listing into the cart, or changes its quantity. It checks the stock and reserves nothing.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [quantity]
              properties: {quantity: {type: integer, minimum: 1, maximum: 1000}}
      responses:
        "200": {description: The cart., content: {application/json: {schema: {$ref: "#/components/schemas/Cart"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Takes a listing out of the cart.
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}
  /v1/cart/goods/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    put:
      summary: Puts units of the sale with this id into the cart, or changes their quantity. It checks the stock and reserves nothing.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [quantity]
              properties:
                variant: {type: integer, minimum: 1, maximum: 9007199254740991, description: "Required if the sale has variants.", nullable: true}
                quantity: {type: integer, minimum: 1, maximum: 1000}
      responses:
        "200": {description: The cart., content: {application/json: {schema: {$ref: "#/components/schemas/Cart"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Takes a sale's goods out of the cart, or only those of one variant.
      parameters: [{name: variant, in: query, schema: {$ref: "#/components/schemas/Id"}}]
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}
  /v1/checkouts/{id}:
    get:
      summary: The orders of one of the caller's checkouts.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200": {description: The orders., content: {application/json: {schema: {$ref: "#/components/schemas/Checkout"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/checkouts/{id}/payment:
    post:
      summary: Pays the checkout's unpaid orders from the wallet. The reply is 402 unless the wallet covers them all.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                address: {type: integer, minimum: 1, maximum: 9007199254740991, description: "Goods need it."}
      responses:
        "200": {description: The orders., content: {application/json: {schema: {$ref: "#/components/schemas/Checkout"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/checkouts:
    post:
      summary: Reserves all of `goods`, or else all cars of the cart, or none. A retry with the same key gets the same orders, or the same 409. The key with other lines gets 422.
      parameters:
        - {name: Idempotency-Key, in: header, required: true, schema: {type: string, minLength: 1, maxLength: 255}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                coupon: {type: integer, minimum: 1, maximum: 9007199254740991, nullable: true}
                items:
                  description: The cart as the buyer saw it. If it differs now, the reply is 409.
                  type: array
                  nullable: true
                  minItems: 1
                  maxItems: 20
                  items:
                    type: object
                    additionalProperties: false
                    required: [listing, version, quantity]
                    properties:
                      listing: {$ref: "#/components/schemas/Id"}
                      version: {$ref: "#/components/schemas/Id"}
                      quantity: {$ref: "#/components/schemas/Id"}
                goods:
                  description: The goods to check out, which then leave the cart. Not with `items` or `coupon`.
                  type: array
                  nullable: true
                  minItems: 1
                  maxItems: 20
                  items:
                    type: object
                    additionalProperties: false
                    required: [sale, quantity]
                    properties:
                      sale: {$ref: "#/components/schemas/Id"}
                      variant: {type: integer, minimum: 1, maximum: 9007199254740991, nullable: true}
                      quantity: {type: integer, minimum: 1, maximum: 1000}
                total:
                  description: The sum of price times quantity, with shipping, that the buyer saw. If it differs now, the reply is 409.
                  type: integer
                  minimum: 1
                  maximum: 9007199254740991
                  nullable: true
      responses:
        "201": {description: One order for each item., content: {application/json: {schema: {$ref: "#/components/schemas/Checkout"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders:
    get:
      summary: The orders in which the caller is the buyer or the seller, the newest first.
      parameters:
        - name: role
          in: query
          description: Only the orders in which the caller has this role. With `operator`, all orders.
          schema: {$ref: "#/components/schemas/Role"}
        - {name: state, in: query, schema: {$ref: "#/components/schemas/OrderState"}}
        - {name: dispute, in: query, schema: {type: string, enum: [open, withdrawn, rejected, refunding, refunded]}}
        - {name: shipment, in: query, schema: {type: string, enum: [preparing, shipped, delivered, cancelled]}}
        - {name: queue, in: query, schema: {$ref: "#/components/schemas/OrderQueue"}}
        - name: q
          in: query
          description: >-
            For the roles `seller` and `operator`. An order's number, a buyer's id or whole name, a recipient's whole name or phone,
            a tracking number, or a part of a title. A search reads a limited number of orders, so a short or empty page can have a `next`.
          schema: {type: string, minLength: 1, maxLength: 120}
        - {name: since, in: query, description: Searches for the orders that were placed from this time on. It needs `until`., schema: {$ref: "#/components/schemas/Id"}}
        - {name: until, in: query, description: At most 25 hours after `since`., schema: {type: integer, minimum: 1}}
        - {name: room, in: query, schema: {type: string, minLength: 1, maxLength: 64}}
        - $ref: "#/components/parameters/cursor"
        - $ref: "#/components/parameters/limit"
      responses:
        "200":
          description: A page of orders.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Order"}}
                  next: {$ref: "#/components/schemas/Id"}
                  names: {type: object, description: "The parties' names by their ids, for the roles `seller` and `operator`.", additionalProperties: {type: string}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/order-terms:
    get:
      summary: The days that each party has after a payment.
      security: []
      responses:
        "200":
          description: The periods.
          content:
            application/json:
              schema:
                type: object
                required: [shipDays, replyDays, returnDays, returnReceiptDays]
                properties: {shipDays: {type: integer}, replyDays: {type: integer}, returnDays: {type: integer}, returnReceiptDays: {type: integer}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/order-queues:
    get:
      summary: How many orders wait, and since when. A seller's counts stop at 10,000.
      parameters:
        - {name: role, in: query, schema: {type: string, enum: [seller, operator], default: operator}}
      responses:
        "200":
          description: The queues.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items:
                    type: array
                    items:
                      type: object
                      required: [queue, count]
                      properties: {queue: {$ref: "#/components/schemas/OrderQueue"}, count: {type: integer}, since: {type: integer}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}:
    get:
      summary: An order. For its buyer, its seller and operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/payment:
    post:
      summary: Pays the deposit from the buyer's wallet; 402 if the wallet has too little. It can be repeated.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                address: {type: integer, minimum: 1, maximum: 9007199254740991, description: "Goods need it.", nullable: true}
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/completion:
    post:
      summary: Confirms the handover, and pays the deposit to the seller. For the buyer and operators.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/cancellation:
    post:
      summary: Cancels an order and returns its deposit. The buyer can cancel only an unpaid order, or goods that a banned seller has not shipped.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/shipment:
    put:
      summary: Advances a paid order's shipment. For the seller and operators.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [state]
              properties:
                state: {type: string, enum: [shipped, delivered]}
                carrier: {type: string, minLength: 1, maxLength: 40, nullable: true}
                tracking: {type: string, minLength: 1, maxLength: 64, description: "Goods need it, with the carrier.", nullable: true}
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/address:
    put:
      summary: Changes the address of paid goods that are not shipped yet, up to three times. For the buyer.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [address]
              properties:
                address: {type: integer, minimum: 1, maximum: 9007199254740991}
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/refunds:
    post:
      summary: Refunds a part or all of a paid or completed order that has no open dispute. For the seller.
      parameters:
        - $ref: "#/components/parameters/id"
        - $ref: "#/components/parameters/revision"
        - {name: Idempotency-Key, in: header, required: true, schema: {type: string, minLength: 1, maxLength: 255}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [amount]
              properties:
                amount: {type: integer, minimum: 1, maximum: 9007199254740991}
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/orders.csv:
    get:
      summary: Up to 2,000 of the paid orders that the caller has sold, the oldest first.
      parameters:
        - {name: shipment, in: query, schema: {type: string, enum: [preparing, shipped, delivered, cancelled]}}
        - $ref: "#/components/parameters/cursor"
      responses:
        "200":
          description: A sheet in UTF-8. A text that does not begin with a letter has an apostrophe in front.
          headers: {Next-Cursor: {description: Present if there are more orders., schema: {type: string}}}
          content: {text/csv: {}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/shipments:
    post:
      summary: Ships the caller's orders from a CSV file with the columns order, carrier and tracking. It can be repeated.
      parameters:
        - $ref: "#/components/parameters/encoding"
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        "200":
          description: What became of the rows.
          content:
            application/json:
              schema:
                type: object
                required: [shipped, corrected, unchanged, empty, rejected]
                properties:
                  shipped: {type: integer}
                  corrected: {type: integer}
                  unchanged: {type: integer}
                  empty: {type: integer, description: Rows without a tracking number.}
                  rejected:
                    type: array
                    items: {type: object, required: [line, type, detail], properties: {line: {type: integer}, type: {type: string}, detail: {type: string}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/coupons:
    get:
      summary: The caller's coupons.
      responses:
        "200":
          description: The coupons.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties: {items: {type: array, items: {$ref: "#/components/schemas/Coupon"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/wallet:
    get:
      summary: The caller's money on the edge.
      responses:
        "200":
          description: The amounts.
          content:
            application/json:
              schema:
                type: object
                required: [balance, held, earnings]
                properties:
                  balance: {type: integer, description: What the caller can spend.}
                  held: {type: integer, description: In deposits; not part of the balance.}
                  earnings: {type: integer, description: The balance of the caller's wallet as a seller.}
        default: {$ref: "#/components/responses/Problem"}

  # Disputes
  /v1/orders/{id}/dispute:
    put:
      summary: Asks for a refund, which stops the automatic completion. For the buyer and operators.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [reason]
              properties:
                kind: {type: string, enum: [refund, dispute, null], nullable: true}
                amount: {type: integer, minimum: 1, maximum: 9007199254740991, description: "If absent, all that is left.", nullable: true}
                return: {type: boolean, description: The buyer offers to send the goods back., nullable: true}
                reason: {type: string, minLength: 1, maxLength: 1000}
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Withdraws an open dispute. For the buyer.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/dispute/reply:
    put:
      summary: Objects to the refund or to the returned goods, which passes the request to the operators. For the seller.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [text]
              properties:
                text: {type: string, minLength: 1, maxLength: 1000}
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/dispute/acceptance:
    post:
      summary: Accepts the request, or confirms that the returned goods have arrived. For the seller.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                returnAddress: {type: string, minLength: 1, maxLength: 300, description: "Asks for the goods first. Without it, the refund starts now.", nullable: true}
                round: {type: integer, minimum: 1, maximum: 9007199254740991, description: The round of the request that the seller has read. Another one is a 409., nullable: true}
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/dispute/return:
    put:
      summary: Gives the tracking number of an accepted return. For the buyer.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [carrier, tracking]
              properties:
                carrier: {type: string, minLength: 1, maxLength: 40}
                tracking: {type: string, minLength: 1, maxLength: 64}
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/evidence:
    post:
      summary: Adds a photo to a paid or completed order, up to 12 for each account. For its parties and operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        "201": {description: The photo., content: {application/json: {schema: {$ref: "#/components/schemas/Evidence"}}}}
        default: {$ref: "#/components/responses/Problem"}
    get:
      summary: An order's photos. For its parties and operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200":
          description: The photos.
          content: {application/json: {schema: {type: object, required: [items], properties: {items: {type: array, items: {$ref: "#/components/schemas/Evidence"}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/evidence/{photo}:
    get:
      summary: One of an order's photos. For its parties and operators.
      parameters:
        - $ref: "#/components/parameters/id"
        - {name: photo, in: path, required: true, schema: {$ref: "#/components/schemas/Id"}}
        - {name: size, in: query, schema: {type: string, enum: [small, large], default: large}}
      responses:
        "200": {description: The image., content: {image/jpeg: {}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Deletes one of an order's photos. For operators who are not a party.
      parameters:
        - $ref: "#/components/parameters/id"
        - {name: photo, in: path, required: true, schema: {$ref: "#/components/schemas/Id"}}
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/orders/{id}/dispute/decision:
    post:
      summary: Decides an open dispute. For operators who are not a party.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/revision"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [refund, verdict]
              properties:
                refund: {type: integer, minimum: 0, description: At most the deposit; 0 rejects the request.}
                verdict: {type: string, minLength: 1, maxLength: 1000}
                returnAddress: {type: string, minLength: 1, maxLength: 300, description: The refund waits until the goods are sent there., nullable: true}
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}

  # Operators' limits
  /v1/me/operator-limit:
    get:
      summary: The caller's daily limit, if there is one, and the fen used in the last 24 hours. For operators.
      responses:
        "200": {description: The limit., content: {application/json: {schema: {type: object, required: [used], properties: {limit: {type: integer}, used: {type: integer}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/operator-actions:
    get:
      summary: What operators have done with money or have asked to do, newest first. For operators.
      parameters:
        - {name: state, in: query, schema: {type: string, enum: [pending, approved, rejected, expired, done]}}
        - $ref: "#/components/parameters/cursor"
        - $ref: "#/components/parameters/limit"
      responses:
        "200":
          description: One page.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/OperatorAction"}}
                  next: {type: integer}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Asks for the approval of an action that got 403 over-limit. It can be repeated. For operators.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [action, subject, reason]
              properties:
                action: {type: string, enum: [refund, cancellation, completion, appointment, share]}
                subject: {type: integer, minimum: 1, description: "The order, the account to appoint, or a gift's share in basis points."}
                amount: {type: integer, minimum: 1, description: Required for a refund and only for that., nullable: true}
                reason: {type: string, minLength: 1, maxLength: 1000}
      responses:
        "201": {description: The request., content: {application/json: {schema: {$ref: "#/components/schemas/OperatorAction"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/operator-actions/{id}/approval:
    post:
      summary: Lets its operator carry a request out once within 24 hours. For other operators who are not a party.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [reason]
              properties:
                reason: {type: string, minLength: 1, maxLength: 200}
      responses:
        "200": {description: The request., content: {application/json: {schema: {$ref: "#/components/schemas/OperatorAction"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/operator-actions/{id}/rejection:
    post:
      summary: Rejects or withdraws a request that was not carried out. For operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [reason]
              properties:
                reason: {type: string, minLength: 1, maxLength: 200}
      responses:
        "200": {description: The request., content: {application/json: {schema: {$ref: "#/components/schemas/OperatorAction"}}}}
        default: {$ref: "#/components/responses/Problem"}

  # Goods and sales
  /v1/products:
    post:
      summary: Publishes a product. For sellers.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ProductDraft"}
      responses:
        "201": {description: The product., content: {application/json: {schema: {$ref: "#/components/schemas/Product"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/products/{id}:
    get:
      summary: A published product.
      security: []
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200": {description: The product., content: {application/json: {schema: {$ref: "#/components/schemas/Product"}}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Edits a product. A sale ends if its price, one of its variants or the shipping changes. For its seller.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ProductDraft"}
      responses:
        "200": {description: The product., content: {application/json: {schema: {$ref: "#/components/schemas/Product"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Withdraws a product for good, and ends its sales. For its seller and operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/product-reviews:
    get:
      summary: The products whose latest texts and photos no operator has decided on, the oldest first. For operators.
      parameters:
        - {name: kind, in: query, description: "Only those that buyers do not see yet, or the others.", schema: {type: string, enum: [held, published]}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: A page of products., content: {application/json: {schema: {$ref: "#/components/schemas/Products"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/products/{id}/approval:
    parameters: [{$ref: "#/components/parameters/id"}]
    post:
      summary: Approves a revision, and publishes the product or the edit that was held. For operators.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [revision]
              properties:
                revision: {$ref: "#/components/schemas/Id"}
      responses:
        "200": {description: The product., content: {application/json: {schema: {$ref: "#/components/schemas/Product"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/products/{id}/rejection:
    parameters: [{$ref: "#/components/parameters/id"}]
    post:
      summary: Rejects the held edit or, without one, the product, which ends its sales. For operators.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [revision, reason]
              properties:
                revision: {$ref: "#/components/schemas/Id"}
                reason: {type: string, minLength: 1, maxLength: 500}
      responses:
        "200": {description: The product., content: {application/json: {schema: {$ref: "#/components/schemas/Product"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/products/{id}/take-down:
    parameters: [{$ref: "#/components/parameters/id"}]
    post:
      summary: Withdraws a product for good, and tells its seller why. For operators.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [reason]
              properties:
                reason: {type: string, minLength: 1, maxLength: 500}
      responses:
        "200": {description: The product., content: {application/json: {schema: {$ref: "#/components/schemas/Product"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/products/{id}/reports:
    parameters: [{$ref: "#/components/parameters/id"}]
    post:
      summary: Reports a product to the operators. It replaces the caller's earlier report.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [kind]
              properties:
                kind: {type: string, enum: [counterfeit, prohibited, misleading, offensive, other]}
                text: {type: string, maxLength: 500, nullable: true}
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Closes a product's reports without changing it, and tells the reporters. For operators.
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/reported-products:
    get:
      summary: The products with open reports. For operators.
      parameters: [{$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200": {description: A page of products with their reports., content: {application/json: {schema: {type: object, required: [items], properties: {items: {type: array, items: {$ref: "#/components/schemas/ReportedProduct"}}, next: {type: integer}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/products:
    get:
      summary: The caller's products, with their stock.
      parameters:
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: The products., content: {application/json: {schema: {$ref: "#/components/schemas/Products"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sales:
    get:
      summary: The sales that have not ended. The list may be half a second old.
      security: []
      parameters:
        - {name: room, in: query, schema: {type: string, minLength: 1, maxLength: 64}}
        - {name: product, in: query, schema: {$ref: "#/components/schemas/Id"}}
        - {name: listing, in: query, schema: {$ref: "#/components/schemas/Id"}}
        - {name: kind, in: query, schema: {type: string, enum: [goods, offers]}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: The sales., content: {application/json: {schema: {$ref: "#/components/schemas/Sales"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Sets units of either a product or a listing aside for a sale. For its seller.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/SaleDraft"}
      responses:
        "201": {description: The sale., content: {application/json: {schema: {$ref: "#/components/schemas/Sale"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sales/{id}:
    delete:
      summary: Ends a sale, and gives its unsold units back. For its seller and operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200": {description: The sale., content: {application/json: {schema: {$ref: "#/components/schemas/Sale"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sales/{id}/warming:
    post:
      summary: Allocates the sale's SKU on the edge ahead of the start. For its seller and operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200": {description: The sale., content: {application/json: {schema: {$ref: "#/components/schemas/Sale"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sales/{id}/start:
    post:
      summary: Opens the sale after a countdown. A second call changes nothing. For its seller and operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                countdown: {type: integer, minimum: 0, maximum: 2592000, description: "Seconds.", nullable: true}
      responses:
        "200": {description: The sale., content: {application/json: {schema: {$ref: "#/components/schemas/Sale"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/sales:
    get:
      summary: The caller's sales, with their totals.
      parameters:
        - {name: room, in: query, schema: {type: string, minLength: 1, maxLength: 64}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: The sales., content: {application/json: {schema: {$ref: "#/components/schemas/Sales"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/reservations/{id}:
    put:
      summary: The shop's order for the caller's reservation on the edge. It can be paid at once.
      parameters: [{name: id, in: path, required: true, schema: {type: string, minLength: 1, maxLength: 32}}]
      responses:
        "200": {description: The order., content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/addresses:
    get:
      summary: The caller's addresses, the newest first.
      responses:
        "200": {description: The addresses., content: {application/json: {schema: {$ref: "#/components/schemas/Addresses"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Adds an address.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name, phone, region, street]
              properties:
                name: {type: string, minLength: 1, maxLength: 40}
                phone: {type: string, minLength: 7, maxLength: 24}
                region: {type: string, minLength: 1, maxLength: 80}
                street: {type: string, minLength: 1, maxLength: 200}
      responses:
        "201": {description: The address., content: {application/json: {schema: {$ref: "#/components/schemas/Address"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/addresses/{id}:
    delete:
      summary: Deletes an address. Orders keep their copies.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}

  # Top-ups and withdrawals
  /v1/payment-providers:
    get:
      summary: The names of the providers for top-ups and withdrawals.
      security: []
      responses:
        "200": {description: The providers., content: {application/json: {schema: {$ref: "#/components/schemas/Providers"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/earnings:
    get:
      summary: What the caller has earned and not withdrawn.
      responses:
        "200": {description: The earnings., content: {application/json: {schema: {$ref: "#/components/schemas/Earnings"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/statement:
    get:
      summary: What has come into and gone out of one of the caller's wallets, newest first.
      parameters:
        - {name: wallet, in: query, schema: {type: string, enum: [own, sales], default: own}}
        - {name: cursor, in: query, schema: {type: string, minLength: 1, maxLength: 128}}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200":
          description: One page.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/StatementLine"}}
                  next: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/payments:
    get:
      summary: The caller's payments of orders, top-ups, their refunds, and withdrawals.
      parameters:
        - {name: state, in: query, schema: {type: string, enum: [pending, succeeded, failed]}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200": {description: The payments., content: {application/json: {schema: {$ref: "#/components/schemas/Payments"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Starts a top-up, and replies with what the payer needs.
      parameters: [{name: Idempotency-Key, in: header, required: true, schema: {type: string, minLength: 1, maxLength: 255}}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [provider, amount]
              properties:
                provider: {type: string, minLength: 1, maxLength: 64}
                amount: {type: integer, minimum: 1, maximum: 10000000000}
                method: {type: string, enum: [qr, h5, mini, app, jsapi, null], nullable: true}
                payer: {type: string, minLength: 1, maxLength: 64, description: "The openid, for mini and jsapi. Without it, jsapi uses the linked one.", nullable: true}
                return: {type: string, minLength: 1, maxLength: 255, description: "Where the browser goes after paying.", nullable: true}
                order: {type: integer, minimum: 1, maximum: 9007199254740991, description: "The caller's order that it is for. A refund of the order then goes back to this payment.", nullable: true}
      responses:
        "201": {description: The payment., content: {application/json: {schema: {$ref: "#/components/schemas/Payment"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/order-payments:
    post:
      summary: Starts one payment at a provider for some of the caller's unpaid orders. The provider's report pays them.
      parameters: [{name: Idempotency-Key, in: header, required: true, schema: {type: string, minLength: 1, maxLength: 255}}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [orders, provider]
              properties:
                orders: {type: array, minItems: 1, maxItems: 20, items: {type: integer, minimum: 1, maximum: 9007199254740991}}
                provider: {type: string, minLength: 1, maxLength: 64}
                address: {type: integer, minimum: 1, maximum: 9007199254740991, description: "Goods need it.", nullable: true}
                method: {type: string, enum: [qr, h5, mini, app, jsapi, null], nullable: true}
                payer: {type: string, minLength: 1, maxLength: 64, description: "The openid, for mini and jsapi. Without it, jsapi uses the linked one.", nullable: true}
                return: {type: string, minLength: 1, maxLength: 255, description: "Where the browser goes after paying.", nullable: true}
      responses:
        "201": {description: The payment., content: {application/json: {schema: {$ref: "#/components/schemas/Payment"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/payments/{id}:
    get:
      summary: A payment, as the cashier has it now.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200": {description: The payment., content: {application/json: {schema: {$ref: "#/components/schemas/Payment"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/payments/{id}/refunds:
    post:
      summary: Sends money from the wallet back to the account that paid this top-up.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: Idempotency-Key, in: header, required: true, schema: {type: string, minLength: 1, maxLength: 255}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [amount]
              properties:
                amount: {type: integer, minimum: 1, maximum: 10000000000}
      responses:
        "201": {description: The payment., content: {application/json: {schema: {$ref: "#/components/schemas/Payment"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/withdrawals:
    post:
      summary: Sends earnings to an account at a provider.
      parameters: [{name: Idempotency-Key, in: header, required: true, schema: {type: string, minLength: 1, maxLength: 255}}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [provider, amount]
              properties:
                provider: {type: string, minLength: 1, maxLength: 64}
                amount: {type: integer, minimum: 1, maximum: 10000000000}
                source: {type: string, enum: [sales, gifts, null], nullable: true}
                account: {type: string, minLength: 1, maxLength: 64, description: "Required, except at WeChat Pay, where the linked openid is the default.", nullable: true}
                name: {type: string, minLength: 1, maxLength: 40, description: "The holder's real name.", nullable: true}
                password: {type: string, minLength: 1, maxLength: 128, nullable: true}
                confirmation: {$ref: "#/components/schemas/Confirmation"}
      responses:
        "201": {description: The payment., content: {application/json: {schema: {$ref: "#/components/schemas/Payment"}}}}
        default: {$ref: "#/components/responses/Problem"}

  # Weekly offers
  /v1/me/offers:
    get:
      summary: The queued offers of the caller's listings.
      responses:
        "200": {description: The offers., content: {application/json: {schema: {$ref: "#/components/schemas/Offers"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/offers/{id}/consent:
    put:
      summary: Agrees to a queued offer, which sets the listing's units aside for a sale. For the seller.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200": {description: The offer., content: {application/json: {schema: {$ref: "#/components/schemas/Offer"}}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Declines a queued offer, which removes it. For the seller.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "204": {description: Done.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/offers:
    get:
      summary: This week's offers. The times are absent until the week has had its swap.
      security: []
      responses:
        "200": {description: The offers., content: {application/json: {schema: {$ref: "#/components/schemas/Offers"}}}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Queues an offer for the coming week, in place of the listing's queued one. For operators.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [listing, price]
              properties:
                listing: {$ref: "#/components/schemas/Id"}
                price: {type: integer, minimum: 100, maximum: 10000000000, description: Below the listing's price.}
      responses:
        "201": {description: The offer., content: {application/json: {schema: {$ref: "#/components/schemas/Offer"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/offers/queue:
    get:
      summary: The offers that are queued for the coming week. For operators.
      responses:
        "200": {description: The offers., content: {application/json: {schema: {$ref: "#/components/schemas/Offers"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/offers/swaps:
    get:
      summary: The record of weekly swaps, the newest first. For operators.
      parameters: [{$ref: "#/components/parameters/cursor"}, {$ref: "#/components/parameters/limit"}]
      responses:
        "200":
          description: A page of swaps.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  next: {$ref: "#/components/schemas/Id"}
                  items:
                    type: array
                    items:
                      type: object
                      required: [week, startsAt, endsAt, swappedAt, offers]
                      properties:
                        week: {type: integer, description: The Monday's date as YYYYMMDD.}
                        startsAt: {type: integer}
                        endsAt: {type: integer}
                        swappedAt: {type: integer}
                        offers: {type: integer, description: The number of offers that began.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/offers/{id}:
    delete:
      summary: Removes a queued or running offer. For operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Problem"}}

  # Ads
  /v1/ads:
    post:
      summary: Creates an ad that leads either to a listing or to a URL. For operators.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [slot, title, clickPrice, budget]
              properties:
                slot: {$ref: "#/components/schemas/AdSlot"}
                title: {type: string, minLength: 1, maxLength: 120}
                listing: {type: integer, minimum: 1, maximum: 9007199254740991, nullable: true}
                url: {type: string, maxLength: 2000, pattern: "^[Hh][Tt][Tt][Pp][Ss]?://.", nullable: true}
                weight: {type: integer, minimum: 1, maximum: 1000, nullable: true, description: 1 by default.}
                clickPrice: {type: integer, minimum: 1, maximum: 1000000}
                budget: {type: integer, minimum: 1, maximum: 10000000000, description: At least the price of a click.}
                startsAt: {type: integer, minimum: 1, maximum: 9007199254740991, nullable: true, description: Now by default.}
                endsAt: {type: integer, minimum: 1, maximum: 9007199254740991, nullable: true, description: Never by default.}
                hours:
                  description: The hours of the day in the market's time zone. All by default.
                  type: array
                  nullable: true
                  minItems: 1
                  maxItems: 24
                  items: {type: integer, minimum: 0, maximum: 23}
      responses:
        "201": {description: The ad., content: {application/json: {schema: {$ref: "#/components/schemas/Ad"}}}}
        default: {$ref: "#/components/responses/Problem"}
    get:
      summary: Lists ads, the newest first. For operators.
      parameters:
        - {name: slot, in: query, schema: {$ref: "#/components/schemas/AdSlot"}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200":
          description: A page of ads.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/Ad"}}
                  next: {$ref: "#/components/schemas/Id"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/ads/{id}:
    get:
      summary: Shows an ad. For operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200": {description: The ad., content: {application/json: {schema: {$ref: "#/components/schemas/Ad"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/ads/{id}/paused:
    put:
      summary: Pauses or resumes an ad. For operators.
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [paused], properties: {paused: {type: boolean}}}
      responses:
        "200": {description: The ad., content: {application/json: {schema: {$ref: "#/components/schemas/Ad"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/ads/{id}/top-ups:
    post:
      summary: Adds to an ad's budget. For operators.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: Idempotency-Key, in: header, description: Makes a retry add nothing., schema: {type: string, minLength: 1, maxLength: 128}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [amount]
              properties: {amount: {type: integer, minimum: 1, maximum: 10000000000}}
      responses:
        "200": {description: The ad., content: {application/json: {schema: {$ref: "#/components/schemas/Ad"}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/ads/slots/{slot}:
    get:
      summary: Picks one of the slot's scheduled ads that have budget left, by weight.
      security: []
      parameters: [{name: slot, in: path, required: true, schema: {$ref: "#/components/schemas/AdSlot"}}]
      responses:
        "200":
          description: The ad to show.
          content:
            application/json:
              schema:
                type: object
                required: [id, title, clickToken]
                properties:
                  id: {$ref: "#/components/schemas/Id"}
                  title: {type: string}
                  listing: {$ref: "#/components/schemas/Id"}
                  url: {type: string}
                  clickToken: {type: string, description: Counts once and lasts 30 minutes.}
        "204": {description: The slot has no such ad.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/ads/{id}/clicks:
    post:
      summary: Charges an ad for a click. The rate is limited by account or else by IP address.
      security: [{}, {bearer: []}]
      parameters: [{$ref: "#/components/parameters/id"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [clickToken]
              properties: {clickToken: {type: string, minLength: 1, maxLength: 128}}
      responses:
        "200":
          description: Whether the click was charged.
          content:
            application/json:
              schema:
                type: object
                required: [outcome]
                properties: {outcome: {type: string, enum: [charged, repeat, exhausted, inactive]}}
        default: {$ref: "#/components/responses/Problem"}

  # The storefront
  /:
    get:
      summary: The storefront's page.
      security: []
      responses:
        "200": {description: The page., content: {text/html: {}}}
        "304": {description: The page has the ETag in If-None-Match.}
  /store/{file}:
    get:
      summary: A script, the style sheet or the icon of the storefront.
      security: []
      parameters: [{name: file, in: path, required: true, schema: {type: string}, example: app.js}]
      responses:
        "200": {description: The file., content: {text/javascript: {}, text/css: {}, image/svg+xml: {}}}
        "304": {description: The file has the ETag in If-None-Match.}
        default: {$ref: "#/components/responses/Problem"}
  /v1/config:
    get:
      summary: What the storefront needs to know about this market.
      security: []
      responses:
        "200":
          description: The settings.
          content:
            application/json:
              schema:
                type: object
                properties:
                  edgeURL:
                    type: string
                    description: >-
                      The edge's WebSocket, for chat and notices. The host 0.0.0.0 or [::] stands for the
                      host of the page.
                  playMoney: {type: integer, description: The amount of a top-up. Only the demo has it.}
                  streams:
                    type: object
                    description: Only a shop with a streaming server has it.
                    required: [hlsURL]
                    properties:
                      hlsURL: {type: string, description: "A show's playlist is at hlsURL/NAME/index.m3u8."}
                      webrtcURL: {type: string, description: "A show's WHEP endpoint is at webrtcURL/NAME/whep."}
  /v1/accounts/{id}/name:
    get:
      summary: The name under which other users see an account. A seller's name needs no token.
      security: [{}, {bearer: []}]
      parameters: [{$ref: "#/components/parameters/id"}]
      responses:
        "200":
          description: The name.
          content: {application/json: {schema: {type: object, required: [name], properties: {name: {type: string}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/wallet/top-ups:
    post:
      summary: Adds play money to the caller's wallet. Outside the demo, it replies 404.
      responses:
        "201":
          description: The amount that was added.
          content: {application/json: {schema: {type: object, required: [amount], properties: {amount: {type: integer}}}}}
        default: {$ref: "#/components/responses/Problem"}

components:
  securitySchemes:
    bearer: {type: http, scheme: bearer, bearerFormat: JWT}
  parameters:
    encoding: {name: encoding, in: query, description: "The file's encoding. Chinese Excel saves CSV in gbk.", schema: {type: string, enum: [utf-8, gbk, utf-16], default: utf-8}}
    id: {name: id, in: path, required: true, schema: {$ref: "#/components/schemas/Id"}}
    revision: {name: revision, in: query, description: "The order's `revision` that the user saw. If it differs now, the reply is 409 `changed`.", schema: {type: string, minLength: 1, maxLength: 64}}
    cursor: {name: cursor, in: query, description: The `next` of the page before., schema: {$ref: "#/components/schemas/Id"}}
    limit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100, default: 20}}
  requestBodies:
    RefreshToken:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [refreshToken]
            properties: {refreshToken: {type: string, minLength: 1, maxLength: 128}}
    Submission:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [title, brand, series, model, city, price, km, months, inspection]
            properties:
              title: {type: string, minLength: 1, maxLength: 120}
              description: {type: string, maxLength: 4000, nullable: true}
              brand: {type: string, minLength: 1, maxLength: 40}
              series: {type: string, minLength: 1, maxLength: 40}
              model: {type: string, minLength: 1, maxLength: 60}
              city: {type: string, minLength: 1, maxLength: 40}
              price: {type: integer, minimum: 100, maximum: 10000000000}
              newPrice: {type: integer, minimum: 1, maximum: 10000000000, nullable: true}
              km: {type: integer, minimum: 0, maximum: 10000000}
              months: {type: integer, minimum: 0, maximum: 1200}
              inspection: {$ref: "#/components/schemas/Inspection"}
              retention: {type: integer, minimum: 0, maximum: 10000, nullable: true, description: Basis points; 0 by default.}
              units: {type: integer, minimum: 1, maximum: 1000, nullable: true, description: 1 by default. It cannot be changed.}
              photos: {type: array, maxItems: 12, nullable: true, items: {$ref: "#/components/schemas/PhotoId"}, description: Unchanged if absent.}
              place: {type: string, maxLength: 120, nullable: true, description: Where test drives start. Unchanged if absent.}
              contact: {type: string, maxLength: 60, nullable: true, description: For buyers who book a test drive. Unchanged if absent.}
  responses:
    Problem:
      description: An error. `field` names the field or the parameter that is wrong.
      content:
        application/problem+json:
          schema:
            type: object
            required: [type, title, status, detail]
            properties:
              type: {type: string}
              title: {type: string}
              status: {type: integer}
              detail: {type: string}
              field: {type: string}
              line: {type: integer, description: The line of an uploaded file that is wrong.}
              reason: {type: string, description: What is wrong with that line.}
    Status:
      description: It is.
      content: {application/json: {schema: {type: object, required: [status], properties: {status: {type: string}, edge: {type: string, enum: [reachable, unreachable]}, streams: {type: string, enum: [reachable, unreachable]}}}}}
    Account:
      description: The account.
      content: {application/json: {schema: {$ref: "#/components/schemas/Account"}}}
    Session:
      description: Tokens. The edge accepts the access token too.
      content:
        application/json:
          schema:
            type: object
            required: [accessToken, expiresIn, refreshToken, account]
            properties:
              accessToken: {type: string}
              expiresIn: {type: integer, description: Seconds.}
              refreshToken: {type: string}
              account: {$ref: "#/components/schemas/Account"}
              confirmation: {type: string, description: After a sign-in by code or WeChat.}
    CodeSent:
      description: The code is on its way.
      content:
        application/json:
          schema:
            type: object
            required: [expiresIn, retryAfter]
            properties:
              expiresIn: {type: integer, description: Seconds.}
              retryAfter: {type: integer, description: Seconds until another code can be sent.}
              code: {type: string, description: Only the demo replies with it.}
    Listing:
      description: The listing.
      content: {application/json: {schema: {$ref: "#/components/schemas/Listing"}}}
    Listings:
      description: A page of listings.
      content:
        application/json:
          schema:
            type: object
            required: [items]
            properties:
              items: {type: array, items: {$ref: "#/components/schemas/Listing"}}
              next: {$ref: "#/components/schemas/Id"}
  schemas:
    Id: {type: integer, minimum: 1, maximum: 9007199254740991}
    Tag: {type: string, minLength: 1, maxLength: 20, pattern: "^[^,]+$"}

    # Accounts
    Email: {type: string, maxLength: 254, pattern: "^ *[A-Za-z0-9._%+'-]+@[A-Za-z0-9._%+'-]+ *$"}
    Role: {type: string, enum: [buyer, seller, operator]}
    Confirmation: {type: string, minLength: 1, maxLength: 128, description: "From POST /v1/me/confirmations. It takes the place of the password.", nullable: true}
    Account:
      type: object
      required: [id, email, name, roles, tags]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        email: {type: string, description: Empty if the account has none.}
        name: {type: string}
        language: {type: string, enum: [zh, en]}
        verified: {type: boolean, description: "It has a verified address, a phone number or WeChat."}
        emailVerified: {type: boolean}
        duplicate: {type: boolean, description: "Present while it cannot win or buy in shows, because other accounts have used all that verifies it."}
        phone: {type: string, description: Four of its digits are masked.}
        wechat: {type: boolean}
        state: {type: string, enum: [active, banned, deleted]}
        banReason: {type: string}
        roles: {type: array, items: {$ref: "#/components/schemas/Role"}}
        tags: {type: array, items: {type: string}}

    # Listings
    Inspection:
      description: >-
        Grades from 0 (no damage) to 3 (severe) for major faults, exterior, interior, chassis,
        engine bay and road test.
      type: array
      minItems: 6
      maxItems: 6
      items: {type: integer, minimum: 0, maximum: 3}
    Listing:
      type: object
      required: [id, seller, state, version, title, description, brand, series, model, city, price, deposit,
        km, months, inspection, retention, units, tags, views, rating, ratings, createdAt]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        seller: {$ref: "#/components/schemas/Id"}
        state: {type: string, enum: [pending, published, rejected, withdrawn, sold]}
        version: {type: integer}
        title: {type: string}
        description: {type: string}
        brand: {type: string}
        series: {type: string}
        model: {type: string}
        city: {type: string}
        price: {type: integer}
        deposit: {type: integer}
        newPrice: {type: integer}
        km: {type: integer}
        months: {type: integer}
        inspection: {$ref: "#/components/schemas/Inspection"}
        retention: {type: integer}
        units: {type: integer}
        tags: {type: array, items: {type: string}}
        reason: {type: string, description: Why it was rejected or taken down.}
        views: {type: integer}
        rating: {type: integer, description: The mean in hundredths of a star; 0 without ratings.}
        ratings: {type: integer}
        createdAt: {type: integer}
        publishedAt: {type: integer}
        photos: {type: array, items: {$ref: "#/components/schemas/PhotoId"}}
        place: {type: string}
        contact: {type: string, description: Only for the seller and operators.}
        inspected: {type: boolean, description: Present if the grades are an inspector's.}
        reserved: {type: boolean, description: Present while orders have taken all units.}
        offerPrice: {type: integer, description: The price of this week's offer.}
    PhotoId: {type: string, minLength: 1, maxLength: 32}
    ListEntry:
      type: object
      required: [id, name, aliases]
      properties: {id: {type: integer}, brand: {type: string}, name: {type: string}, aliases: {type: array, items: {type: string}}}
    Import:
      type: object
      required: [rows, ignoredColumns]
      properties: {rows: {type: integer}, ignoredColumns: {type: array, items: {type: string}}}
    TakeDown:
      type: object
      description: It has either `listing` or `product`.
      required: [id, title, operator, reason, at]
      properties:
        product: {type: integer}
        id: {type: integer}
        listing: {type: integer}
        title: {type: string}
        operator: {type: integer}
        reason: {type: string}
        at: {type: integer}
    Host:
      type: object
      required: [id, name, state, introduction, appliedAt, followers]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        name: {type: string}
        state: {type: string, enum: [pending, approved, rejected]}
        introduction: {type: string}
        reason: {type: string}
        appliedAt: {type: integer}
        followers: {type: integer}
    Show:
      type: object
      required: [id, host, hostName, title, state, startsAt, room]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        host: {$ref: "#/components/schemas/Id"}
        hostName: {type: string}
        pinnedSale: {type: integer, description: The sale that the host is explaining. It may have ended since.}
        pinVersion: {type: integer, description: Rises with each change of the pin.}
        title: {type: string}
        cover: {type: string}
        streamURL: {type: string, description: Viewers get it only while the show is live.}
        stream:
          type: object
          description: The stream on the shop's server. Viewers get it only while the show is live and has no `streamURL`.
          required: [name, state]
          properties:
            name: {type: string, description: "`/v1/config` has the rest of its URLs."}
            state: {type: string, enum: [waiting, live, stalled]}
        state: {type: string, enum: [scheduled, live, ended]}
        startsAt: {type: integer}
        endedAt: {type: integer}
        room: {type: string, description: The room on the edge.}
    Gift:
      type: object
      required: [id, name, price, share]
      properties:
        id: {type: string}
        name: {type: string}
        price: {type: integer}
        share: {type: integer, description: The host's share in basis points.}
    Ingest:
      type: object
      required: [server, isServerReachable, isServerFull]
      properties:
        server: {type: string, description: The RTMP or RTMPS server to enter in OBS.}
        key: {type: string, description: The stream key. It is absent until the host asks for one.}
        state: {type: string, enum: [waiting, live, stalled]}
        isServerReachable: {type: boolean}
        isServerFull: {type: boolean, description: The server would reject this stream for now.}
    ShowPage:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Show"}}
        next: {$ref: "#/components/schemas/Id"}
    ProductDraft:
      type: object
      additionalProperties: false
      required: [title]
      properties:
        title: {type: string, minLength: 1, maxLength: 120}
        description: {type: string, minLength: 0, maxLength: 4000, nullable: true}
        price: {type: integer, minimum: 1, maximum: 10000000000, description: "Required without `variants`; with them, it is the lowest of theirs."}
        stock: {type: integer, minimum: 0, maximum: 1000000, description: "The units outside sales. If absent, it does not change. Not with variants.", nullable: true}
        photos: {type: array, maxItems: 12, items: {type: string}, nullable: true}
        shipping: {type: integer, minimum: 0, maximum: 1000000, description: "The flat fee. If absent, it and `freeShippingFrom` do not change.", nullable: true}
        freeShippingFrom: {type: integer, minimum: 1, maximum: 10000000000, description: "Needs `shipping`.", nullable: true}
        variants:
          description: Replaces the variants. If absent, they do not change.
          type: array
          nullable: true
          maxItems: 30
          items:
            type: object
            additionalProperties: false
            required: [name, price]
            properties:
              id: {type: integer, minimum: 1, maximum: 9007199254740991, description: "Keeps this variant; absent for a new one.", nullable: true}
              name: {type: string, minLength: 1, maxLength: 40}
              price: {type: integer, minimum: 1, maximum: 10000000000}
              stock: {type: integer, minimum: 0, maximum: 1000000, description: "The units outside sales. If absent, it does not change.", nullable: true}
    SaleDraft:
      type: object
      description: Has either `units` or, for a product with variants, `variants`.
      additionalProperties: false
      properties:
        variants:
          type: array
          nullable: true
          minItems: 1
          maxItems: 30
          items:
            type: object
            additionalProperties: false
            required: [id, units]
            properties:
              id: {$ref: "#/components/schemas/Id"}
              units: {type: integer, minimum: 1, maximum: 1000000}
              price: {type: integer, minimum: 1, maximum: 10000000000, description: "At most, and by default, the variant's price.", nullable: true}
        product: {type: integer, minimum: 1, maximum: 9007199254740991, nullable: true}
        listing: {type: integer, minimum: 1, maximum: 9007199254740991, nullable: true}
        units: {type: integer, minimum: 1, maximum: 1000000}
        draw: {type: integer, minimum: 5, maximum: 3600, description: "Only in a show. Sells by a draw, so many seconds after the opening.", nullable: true}
        price: {type: integer, minimum: 1, maximum: 10000000000, description: "At most, and by default, the item's price.", nullable: true}
        limit: {type: integer, minimum: 1, maximum: 1000, description: "For one buyer, over all variants; 1 by default.", nullable: true}
    ShowDraft:
      type: object
      additionalProperties: false
      required: [title]
      properties:
        title: {type: string, minLength: 1, maxLength: 60}
        cover: {type: string, nullable: true, description: A photo's id.}
        streamURL: {type: string, minLength: 1, maxLength: 2000, nullable: true, description: An http or https URL.}
        startsAt: {type: integer, minimum: 0, nullable: true, description: In the next 90 days.}
    ShowDraw:
      type: object
      additionalProperties: false
      required: [state, entrants]
      properties:
        state: {type: string, enum: [entering, sealed, drawing, drawn, closed]}
        round: {type: integer}
        entrants: {type: integer}
        drawsAt: {type: integer, format: int64}
    ShowRain:
      type: object
      additionalProperties: false
      required: [amount, count]
      properties:
        draw: {type: integer, minimum: 5, maximum: 600, description: "The seconds of each round of a draw, in place of `seconds`.", nullable: true}
        rounds: {type: integer, minimum: 1, maximum: 10, description: "With `draw`. 1, the default, is a lucky bag; more are waves.", nullable: true}
        amount: {type: integer, minimum: 1, maximum: 100000000}
        count: {type: integer, minimum: 1, maximum: 100000}
        limit: {type: integer, minimum: 1, maximum: 10, default: 1, nullable: true}
        countdown: {type: integer, minimum: 0, maximum: 300, default: 10, nullable: true}
        seconds: {type: integer, minimum: 5, maximum: 300, default: 30, nullable: true}
    Follow:
      type: object
      required: [host, name]
      properties:
        host: {$ref: "#/components/schemas/Id"}
        name: {type: string}
        liveShow: {$ref: "#/components/schemas/Id"}
    Conversation:
      type: object
      required: [peer, name, unread, at]
      properties:
        peer: {$ref: "#/components/schemas/Id"}
        name: {type: string}
        unread: {type: boolean}
        at: {type: integer}
    SupportMessage:
      type: object
      required: [id, account, fromOperator, text, at]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        account: {$ref: "#/components/schemas/Id"}
        fromOperator: {type: boolean}
        text: {type: string}
        at: {type: integer}
    SupportMessagePage:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/SupportMessage"}}
        next: {$ref: "#/components/schemas/Id"}
    HostPage:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Host"}}
        next: {$ref: "#/components/schemas/Id"}
    FollowPage:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Follow"}}
        next: {$ref: "#/components/schemas/Id"}
    ConversationPage:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Conversation"}}
        next: {$ref: "#/components/schemas/Id"}
    TestDrive:
      type: object
      required: [id, listing, seller, buyer, startsAt]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        listing: {$ref: "#/components/schemas/Id"}
        seller: {$ref: "#/components/schemas/Id"}
        buyer: {$ref: "#/components/schemas/Id"}
        startsAt: {type: integer}
        title: {type: string}
        place: {type: string, description: The listing's place or else its city.}
        sellerContact: {type: string}
        buyerContact: {type: string}

    # Search and recommendations

    # Valuation, comments and the detail page
    Valuation:
      type: object
      required: [newPrice, deductions, floor, price]
      properties:
        newPrice: {type: integer}
        deductions:
          type: object
          required: [condition, mileage, age]
          properties: {condition: {type: integer}, mileage: {type: integer}, age: {type: integer}}
        floor: {type: integer}
        price: {type: integer}
    Price:
      type: object
      required: [id, brand, series, model, newPrice]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        brand: {type: string}
        series: {type: string}
        model: {type: string}
        newPrice: {type: integer}
        retention: {type: integer, description: Basis points.}
    ProductReview:
      type: object
      description: Only for the seller and operators.
      required: [state, revision]
      properties:
        state: {type: string, enum: [pending, approved, rejected]}
        revision: {type: integer, description: Grows with each submission.}
        reason: {type: string}
        edit:
          type: object
          description: The change of a published product that buyers do not see yet.
          required: [title, description, photos]
          properties:
            title: {type: string}
            description: {type: string}
            photos: {type: array, items: {type: string}}
            variants: {type: array, items: {type: object}, description: "All variants, if one has a new name."}
    ReportedProduct:
      type: object
      required: [product, reports]
      properties:
        product: {$ref: "#/components/schemas/Product"}
        reports:
          type: array
          items:
            type: object
            required: [reporter, kind, text, at]
            properties: {reporter: {type: integer}, kind: {type: string}, text: {type: string}, at: {type: integer}}
    ProductCard:
      type: object
      required: [id, seller, title, price, rating, ratings]
      properties:
        id: {type: integer}
        seller: {type: integer}
        title: {type: string}
        photo: {type: string}
        price: {type: integer}
        rating: {type: integer, description: The mean in hundredths of a star; 0 without ratings.}
        ratings: {type: integer}
    Seller:
      type: object
      required: [id, name, isHost, followers]
      properties:
        id: {type: integer}
        name: {type: string}
        isHost: {type: boolean}
        followers: {type: integer}
        liveShow: {type: integer}
    SellerProfile:
      type: object
      required: [seller, rating, ratings, shows]
      properties:
        seller: {$ref: "#/components/schemas/Seller"}
        rating: {type: integer}
        ratings: {type: integer}
        shows: {type: array, items: {$ref: "#/components/schemas/Show"}}
    Comment:
      type: object
      description: It has either `listing` or `product`.
      required: [id, author, authorName, text, replies, createdAt]
      properties:
        product: {$ref: "#/components/schemas/Id"}
        id: {$ref: "#/components/schemas/Id"}
        listing: {$ref: "#/components/schemas/Id"}
        author: {$ref: "#/components/schemas/Id"}
        authorName: {type: string}
        text: {type: string}
        rating: {type: integer, minimum: 1, maximum: 5}
        replyTo: {$ref: "#/components/schemas/Id"}
        replies: {type: integer}
        createdAt: {type: integer}
    Comments:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Comment"}}
        next: {$ref: "#/components/schemas/Id"}

    # Cart, orders and coupons
    Checkout:
      type: object
      required: [orders]
      properties: {orders: {type: array, items: {$ref: "#/components/schemas/Order"}}}
    Cart:
      type: object
      required: [items, goods]
      properties:
        goods:
          type: array
          items:
            type: object
            required: [sale, product, seller, title, price, quantity, limit, available, state, shipping]
            properties:
              sale: {type: integer}
              variant: {type: integer}
              variantName: {type: string}
              product: {type: integer}
              seller: {type: integer}
              title: {type: string}
              photo: {type: string}
              price: {type: integer, description: Of one unit.}
              quantity: {type: integer}
              limit: {type: integer}
              available: {type: integer, description: Units; 0 if the sale has ended.}
              state: {type: string, enum: [ready, started, ended], description: Of the sale.}
              opensAt: {type: integer}
              shipping: {type: integer}
              freeShippingFrom: {type: integer}
              change: {type: string, enum: [withdrawn, repriced], description: "Of the product, if the sale has ended."}
              successor:
                type: object
                description: The terms of an open sale of the same goods, if this one has ended.
                required: [sale, price, limit, available, shipping]
                properties:
                  sale: {type: integer}
                  price: {type: integer}
                  limit: {type: integer}
                  available: {type: integer}
                  shipping: {type: integer}
                  freeShippingFrom: {type: integer}
        items:
          type: array
          items:
            type: object
            required: [listing, quantity, price, available]
            properties:
              listing: {$ref: "#/components/schemas/Listing"}
              quantity: {type: integer}
              price: {type: integer, description: "Of one unit, with this week's offer."}
              available: {type: integer, description: Units; 0 if the listing is not on sale.}
    OrderState:
      type: string
      enum: [reserving, reserved, paying, paid, completing, completed, cancelling, cancelled, expired, unconfirmed]
    OperatorAction:
      type: object
      required: [id, operator, action, subject, amount, state, reason, createdAt, changedAt]
      properties:
        id: {type: integer}
        operator: {type: integer}
        action: {type: string, enum: [refund, cancellation, completion, appointment, share]}
        subject: {type: integer}
        amount: {type: integer}
        state: {type: string, enum: [pending, approved, rejected, expired, done]}
        reason: {type: string}
        decidedBy: {type: integer, description: Absent for an action within the limit.}
        decisionReason: {type: string}
        createdAt: {type: integer}
        changedAt: {type: integer}
    OrderQueue:
      type: string
      description: >-
        Operators have `dispute`, `held`, `unconfirmed` and `refund`, which has the refunds that are stuck.
        Sellers have `ship`, `request` (for their reply, or their receipt of a return), `held` and `refund`.
      enum: [dispute, held, unconfirmed, refund, ship, request]
    Order:
      type: object
      description: Amounts are for the whole quantity.
      required: [id, title, buyer, seller, quantity, price, discount, deposit, balance, state, createdAt]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        listing: {$ref: "#/components/schemas/Id"}
        title: {type: string}
        buyer: {$ref: "#/components/schemas/Id"}
        seller: {$ref: "#/components/schemas/Id"}
        quantity: {type: integer}
        price: {type: integer}
        discount: {type: integer}
        deposit: {type: integer}
        balance: {type: integer, description: "The price less the discount and the deposit, paid at the handover."}
        state: {$ref: "#/components/schemas/OrderState"}
        createdAt: {type: integer}
        expiresAt: {type: integer, description: The end of the time to pay. Absent once the deposit is paid.}
        shipment:
          type: object
          required: [state, updatedAt]
          properties:
            state: {type: string, enum: [preparing, shipped, delivered, cancelled]}
            updatedAt: {type: integer}
            carrier: {type: string}
            tracking: {type: string}
        product: {type: integer, description: Present instead of `listing` in an order of goods.}
        sale: {type: integer}
        variant: {type: string, description: The name of the product's variant.}
        shipping: {type: integer, description: The part of `price` and `deposit` that is the shipping fee.}
        checkout: {type: integer, description: Present in an order from the cart.}
        payTogether: {type: boolean, description: "It shares a shipping fee with others of its checkout, and cannot be paid without them."}
        item: {type: object, description: The listing or the product as it was bought.}
        address: {$ref: "#/components/schemas/Address"}
        dispute: {$ref: "#/components/schemas/Dispute"}
        deadline:
          type: object
          description: What becomes of the order if no person acts, and when.
          required: [at, outcome]
          properties:
            at: {type: integer}
            outcome: {type: string, enum: [complete, cancel, unshipped, refund, accept-return, close-request]}
        held: {type: string, enum: [seller-banned, tracking, payment], description: Why the order does not complete by itself.}
        addressChanges: {type: integer}
        completesAt: {type: integer, description: When it completes without the buyer's confirmation.}
        paidBy: {type: string, description: "`wallet`, or the name of a provider."}
        refunded: {type: integer, description: What has reached the buyer again.}
        refunding: {type: integer, description: What is on its way to the buyer.}
        refundRejected: {type: integer, description: What the buyer is still owed after the provider has rejected a refund.}
        refundUnfunded: {type: integer, description: A granted refund that neither the seller nor the reserve can pay yet.}
        status:
          type: string
          description: What to tell people. It sums up the state, the shipment and the refunds.
          enum: [unpaid, processing, to-ship, shipped, delivered, completed, requested, refunding, refund-stuck, refunded, partly-refunded, cancelled, expired, checking]
        shippingKept: {type: integer, description: The shipping fee of a cancelled order that stays for the rest of its parcel.}
        revision: {type: string, description: Send it with a step.}
        steps:
          type: object
          description: The steps that `buyer`, `seller` and `operator` can take now. Limits of amount, count and time still apply.
          additionalProperties:
            type: array
            items: {type: string, enum: [pay, cancel, complete, change-address, ship, refund, request, withdraw, object, accept, accept-return, send-back, decide]}
    Dispute:
      type: object
      required: [kind, state, round, reason, openedAt]
      properties:
        kind: {type: string, enum: [refund, dispute]}
        state: {type: string, enum: [open, withdrawn, rejected, refunding, refunded]}
        round: {type: integer}
        reason: {type: string}
        reply: {type: string}
        verdict: {type: string}
        refund: {type: integer}
        openedAt: {type: integer}
        amount: {type: integer, description: "What is asked for. If absent, all that is left."}
        return: {type: boolean}
        returnAddress: {type: string}
        returnCarrier: {type: string}
        returnTracking: {type: string}
        waitingFor: {type: string, enum: [seller, return, receipt, operator], description: Present while it is open.}
        closedBy: {type: string, enum: [seller, operator, clock]}
    Evidence:
      type: object
      required: [id, owner, createdAt]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        owner: {$ref: "#/components/schemas/Id"}
        createdAt: {type: integer}
    Product:
      type: object
      required: [id, seller, state, version, title, description, photos, price, createdAt]
      properties:
        id: {type: integer}
        seller: {type: integer}
        state: {type: string, enum: [pending, rejected, published, withdrawn]}
        review: {$ref: "#/components/schemas/ProductReview"}
        version: {type: integer}
        title: {type: string}
        description: {type: string}
        photos: {type: array, items: {type: string}}
        price: {type: integer}
        createdAt: {type: integer}
        stock: {type: integer, description: "Only for the seller."}
        shipping: {type: integer, description: The flat shipping fee.}
        freeShippingFrom: {type: integer, description: The amount of goods from which the fee is waived.}
        variants:
          description: With variants, `price` is the lowest of theirs and `stock` their sum.
          type: array
          items:
            type: object
            required: [id, name, price]
            properties:
              id: {type: integer}
              name: {type: string}
              price: {type: integer}
              stock: {type: integer, description: "Only for the seller."}
    Products:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Product"}}
        next: {type: integer}
    Sale:
      type: object
      required: [id, sku, seller, title, price, listPrice, deposit, units, limit, state]
      properties:
        id: {type: integer}
        sku: {type: string, description: "Reserve it on the edge, unless the sale has `variants`."}
        shipping: {type: integer, description: The flat shipping fee.}
        freeShippingFrom: {type: integer, description: The amount of goods from which the fee is waived.}
        variants:
          description: Present if the product has variants. `price` is then the lowest of theirs, and `units` their sum.
          type: array
          items:
            type: object
            required: [id, name, sku, price, listPrice, units]
            properties:
              id: {type: integer}
              name: {type: string}
              sku: {type: string, description: "Reserve it on the edge."}
              price: {type: integer}
              listPrice: {type: integer}
              units: {type: integer}
              available: {type: integer, description: "For the seller: units that no buyer has."}
        draw: {type: integer, description: "The seconds from the opening to the draw, if the sale has one."}
        seller: {type: integer}
        title: {type: string}
        price: {type: integer}
        listPrice: {type: integer}
        deposit: {type: integer}
        units: {type: integer}
        limit: {type: integer}
        state: {type: string, enum: [ready, started, ended]}
        product: {type: integer}
        listing: {type: integer}
        offer: {type: integer}
        opensAt: {type: integer}
        closesAt: {type: integer}
        room: {type: string}
        photo: {type: string}
        reserved: {type: integer, description: "Units of unpaid orders."}
        paid: {type: integer, description: "Units of paid orders."}
        available: {type: integer, description: "Units that no buyer has; 0 after the end."}
        revenue: {type: integer, description: "What buyers have paid, less `refunded`, before commission."}
        refunded: {type: integer, description: "What buyers have got back. From 100 orders on, it lags by 2 s, or by 1 s for each 1,000 orders."}
    Sales:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Sale"}}
        next: {type: integer}
    Address:
      type: object
      required: [id, name, phone, region, street]
      properties:
        id: {type: integer}
        name: {type: string}
        phone: {type: string}
        region: {type: string}
        street: {type: string}
    Addresses:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Address"}}
    StatementLine:
      type: object
      required: [kind, amount, at]
      properties:
        kind: {type: string, description: "The kind of the edge's posting, such as order_release or payout. A gift is one line of the kind gift."}
        amount: {type: integer, description: Negative if the wallet paid.}
        at: {type: integer}
        order: {type: integer}
        title: {type: string}
        commission: {type: integer, description: "What the platform kept of this sale, beside the amount."}
        gift:
          type: object
          required: [id, count]
          properties: {id: {type: string}, name: {type: string}, count: {type: integer}}
    Providers:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {type: string}}
    Earnings:
      type: object
      required: [sales, gifts, settling, withheld, withdrawable, settlementDays]
      properties:
        sales: {type: integer}
        gifts: {type: integer, description: "A host's share of gifts, as far as their own wallet still has that much."}
        settling: {type: integer, description: "The part of both that is in its settlement period."}
        withheld: {type: integer, description: "For disputes and refunds, and for a debt that its own wallet cannot pay."}
        debt: {type: integer, description: "What the wallets owe. The other amounts allow for it, and a withdrawal repays its wallet's debt."}
        withdrawable:
          type: object
          required: [sales, gifts]
          properties:
            sales: {type: integer}
            gifts: {type: integer}
        settlementDays: {type: integer}
    Payment:
      type: object
      required: [id, kind, provider, amount, state, createdAt]
      properties:
        id: {type: integer}
        kind: {type: string, enum: [top-up, refund, withdrawal, order]}
        provider: {type: string}
        amount: {type: integer}
        state: {type: string, enum: [pending, succeeded, failed]}
        createdAt: {type: integer}
        qr: {type: string}
        qrRows: {type: array, items: {type: string}, description: "The QR code's modules; 1 is dark."}
        url: {type: string}
        parameters: {type: string, description: "JSON for the provider's SDK."}
        reason: {type: string}
        refunded: {type: integer}
        unapplied: {type: boolean, description: "Not in a list. True if it has failed although the payer has paid, because the money bought nothing."}
        returned: {type: integer, description: "Only in a list. What has gone back to the payer, because it bought no order."}
    Payments:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Payment"}}
        next: {type: integer}
    Coupon:
      type: object
      required: [id, amount, expiresAt, state]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        amount: {type: integer}
        expiresAt: {type: integer}
        state: {type: string, enum: [available, reserved, used, expired]}
        maxRate: {type: integer, description: The discount is at most this many basis points of the deposit.}
        order: {$ref: "#/components/schemas/Id"}

    # Weekly offers and ads
    Offer:
      type: object
      required: [id, listing, price, valid]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        listing: {$ref: "#/components/schemas/Listing"}
        price: {type: integer}
        valid: {type: boolean, description: False once the listing is edited or leaves the market. Only the queue lists such offers.}
        sale: {$ref: "#/components/schemas/Sale"}
    Offers:
      type: object
      required: [items]
      properties:
        startsAt: {type: integer}
        endsAt: {type: integer}
        items: {type: array, items: {$ref: "#/components/schemas/Offer"}}
    AdSlot: {type: string, minLength: 1, maxLength: 32, pattern: "^[a-z0-9-]+$"}
    Ad:
      description: "`remaining`, `spent` and `clicks` are absent while the edge cannot be reached."
      type: object
      required: [id, slot, title, weight, clickPrice, startsAt, paused, budget, wallet]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        slot: {$ref: "#/components/schemas/AdSlot"}
        title: {type: string}
        listing: {$ref: "#/components/schemas/Id"}
        url: {type: string}
        weight: {type: integer}
        clickPrice: {type: integer}
        startsAt: {type: integer}
        endsAt: {type: integer}
        hours: {type: array, items: {type: integer}}
        paused: {type: boolean}
        budget: {type: integer, description: The first budget and all top-ups.}
        wallet: {type: string, description: The edge's wallet that holds the remaining budget.}
        remaining: {type: integer}
        spent: {type: integer}
        clicks: {type: integer}
