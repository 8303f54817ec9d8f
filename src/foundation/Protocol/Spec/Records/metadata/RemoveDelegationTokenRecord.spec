record 26 RemoveDelegationTokenRecord 0 flexible 0+
  TokenId string 0+                                           # the token's id
