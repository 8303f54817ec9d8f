api 41 DescribeDelegationToken 1-3 flexible 2+

request
  Owners []DescribeDelegationTokenOwner 0+ null 0+            # the owners whose tokens are wanted, null for all
    PrincipalType string 0+                                   # the kind of principal, such as User
    PrincipalName string 0+                                   # its name within that kind

response
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  Tokens []DescribedDelegationToken 0+                        # one entry a token
    PrincipalType string 0+                                   # the kind of principal, such as User
    PrincipalName string 0+                                   # its name within that kind
    TokenRequesterPrincipalType string 3+                     # the kind of principal that asked for the token
    TokenRequesterPrincipalName string 3+                     # the principal that asked for the token
    IssueTimestamp int64 0+                                   # when the token was made, UTC ms since 1970
    ExpiryTimestamp int64 0+                                  # when it expires unless renewed, UTC ms since 1970
    MaxTimestamp int64 0+                                     # when it expires for good, UTC ms since 1970
    TokenId string 0+                                         # the token's id
    Hmac bytes 0+                                             # the token's secret
    Renewers []DescribedDelegationTokenRenewer 0+             # who may renew the token besides its owner
      PrincipalType string 0+                                 # the kind of principal, such as User
      PrincipalName string 0+                                 # its name within that kind
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
