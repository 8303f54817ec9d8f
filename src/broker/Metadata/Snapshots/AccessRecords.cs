using Milena.Metadata.Image;
using Milena.Protocol;
using Milena.Security.Authentication;

namespace Milena.Metadata.Snapshots;

/// <summary>The records that rebuild users, ACLs, quotas and delegation tokens, in a deterministic order.</summary>
internal static class AccessRecords
{
    public static IEnumerable<IMessage> Of(AccessImage access) =>
        CreateQuotaRecords(access).Concat(CreateAclRecords(access)).Concat(CreateCredentialRecords(access))
            .Concat(access.Tokens.Values.OrderBy(token => token.Id, StringComparer.Ordinal).Select(Of));

    public static DelegationTokenRecord Of(IssuedToken token) => new()
    {
        TokenId = token.Id,
        Owner = token.Owner,
        Requester = token.Requester,
        Renewers = [.. token.Renewers],
        IssueTimestamp = token.IssueMs,
        ExpirationTimestamp = token.ExpiryMs,
        MaxTimestamp = token.MaxMs,
    };

    public static UserScramCredentialRecord Of(string user, ScramHash hash, ScramCredential credential) => new()
    {
        Name = user,
        Mechanism = (sbyte)hash,
        Salt = credential.Salt,
        StoredKey = credential.StoredKey,
        ServerKey = credential.ServerKey,
        Iterations = credential.Iterations,
    };

    private static IEnumerable<IMessage> CreateQuotaRecords(AccessImage access) =>
        from entity in access.Quotas.OrderBy(entity => entity.Key.ToString(), StringComparer.Ordinal)
        from quota in entity.Value
        select new ClientQuotaRecord
        {
            Entity =
            [
                .. entity.Key.Parts.Select(
                    part => new ClientQuotaRecord.EntityData { EntityType = part.Type, EntityName = part.Name }),
            ],
            Key = quota.Key,
            Value = quota.Value,
        };

    private static IEnumerable<IMessage> CreateAclRecords(AccessImage access) =>
        access.Rules.OrderBy(rule => rule.Key).Select(rule => new AccessControlEntryRecord
        {
            Id = rule.Key,
            ResourceType = (sbyte)rule.Value.ResourceType,
            ResourceName = rule.Value.ResourceName,
            PatternType = (sbyte)rule.Value.Pattern,
            Principal = rule.Value.Principal,
            Host = rule.Value.Host,
            Operation = (sbyte)rule.Value.Operation,
            PermissionType = (sbyte)rule.Value.Permission,
        });

    private static IEnumerable<IMessage> CreateCredentialRecords(AccessImage access) =>
        from user in access.Users
        from hash in ScramHashes.All
        where user.Value[hash] is not null
        select Of(user.Key, hash, user.Value[hash]!);
}
