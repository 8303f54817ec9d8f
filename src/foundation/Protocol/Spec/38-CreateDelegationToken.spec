api 38 CreateDelegationToken 1-3 flexible 2+

request
  OwnerPrincipalType string 3+ null 3+                        # the kind of principal that the token speaks for; null for the one who asks
  OwnerPrincipalName string 3+ null 3+                        # the principal that the token speaks for; null for the one who asks
  Renewers []CreatableRenewers 0+                             # who may renew the token besides its owner
    PrincipalType string 0+                                   # the kind of principal, such as User
    PrincipalName string 0+                                   # its name within that kind
  MaxLifetimeMs int64 0+                                      # how long the token may live in all, in ms; -1 for the broker's setting

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  PrincipalType string 0+                                     # the kind of principal, such as User
  PrincipalName string 0+                                     # its name within that kind
  TokenRequesterPrincipalType string 3+                       # the kind of principal that asked for the token
  TokenRequesterPrincipalName string 3+                       # the principal that asked for the token
  IssueTimestampMs int64 0+                                   # when the token was made, UTC ms since 1970
  ExpiryTimestampMs int64 0+                                  # when it expires unless renewed, UTC ms since 1970
  MaxTimestampMs int64 0+                                     # when it expires for good, UTC ms since 1970
  TokenId string 0+                                           # the token's id
  Hmac bytes 0+                                               # the token's secret
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
