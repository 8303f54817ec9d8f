record 10 DelegationTokenRecord 0 flexible 0+
  Owner string 0+                                             # the principal that the token speaks for
  Requester string 0+                                         # the principal that asked for the token
  Renewers []string 0+                                        # who may renew the token besides its owner
  IssueTimestamp int64 0+                                     # when the token was made, UTC ms since 1970
  MaxTimestamp int64 0+                                       # when it expires for good, UTC ms since 1970
  ExpirationTimestamp int64 0+                                # when it expires unless renewed, UTC ms since 1970
  TokenId string 0+                                           # the token's id
