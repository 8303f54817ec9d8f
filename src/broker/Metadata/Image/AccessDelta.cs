using System.Collections.Immutable;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Authentication;
using Milena.Security.Quotas;
using Milena.Security.Rules;

namespace Milena.Metadata.Image;

/// <summary>The part of a <see cref="MetadataDelta"/> for users, rules, quotas and delegation tokens.</summary>
internal sealed class AccessDelta(AccessImage image)
{
    private readonly ImmutableSortedDictionary<string, UserCredentials>.Builder _users = image.Users.ToBuilder();
    private readonly ImmutableDictionary<Guid, AccessRule>.Builder _rules = image.Rules.ToBuilder();
    private readonly ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>>.Builder _quotas = image.Quotas.ToBuilder();
    private readonly ImmutableDictionary<string, IssuedToken>.Builder _tokens = image.Tokens.ToBuilder();

    /// <returns>False if the record is not about users, rules, quotas or delegation tokens.</returns>
    /// <exception cref="InvalidDataException">The record is inconsistent with the earlier records.</exception>
    public bool Replay(IMessage record)
    {
        switch (record)
        {
            case UserScramCredentialRecord credential:
                // Copy the bytes, so that the image does not keep the whole batch alive.
                SetCredential(credential.Name, credential.Mechanism, new ScramCredential(
                    credential.Salt.ToArray(),
                    credential.StoredKey.ToArray(),
                    credential.ServerKey.ToArray(),
                    credential.Iterations));
                return true;
            case RemoveUserScramCredentialRecord removed:
                SetCredential(removed.Name, removed.Mechanism, credential: null);
                return true;
            case AccessControlEntryRecord rule:
                _rules[rule.Id] = new AccessRule(
                    (ResourceType)rule.ResourceType, rule.ResourceName, (RulePattern)rule.PatternType, rule.Principal,
                    rule.Host,
                    (Operation)rule.Operation, (RulePermission)rule.PermissionType);
                return true;
            case RemoveAccessControlEntryRecord removed:
                if (!_rules.Remove(removed.Id))
                {
                    throw new InvalidDataException(
                        $"The metadata log removes the ACL {removed.Id}, which does not exist.");
                }

                return true;
            case ClientQuotaRecord quota:
                Replay(quota);
                return true;
            case DelegationTokenRecord token:
                _tokens[token.TokenId] = new IssuedToken(
                    token.TokenId, token.Owner, token.Requester, [.. token.Renewers], token.IssueTimestamp,
                    token.ExpirationTimestamp,
                    token.MaxTimestamp);
                return true;
            case RemoveDelegationTokenRecord removed:
                if (!_tokens.Remove(removed.TokenId))
                {
                    throw new InvalidDataException(
                        $"The metadata log removes the delegation token {removed.TokenId}, which does not exist.");
                }

                return true;
            default:
                return false;
        }
    }

    /// <summary>Returns the updated image. Collections that no record has changed keep their instances.</summary>
    public AccessImage Apply()
    {
        var users = _users.ToImmutable();
        var rules = _rules.ToImmutable();
        var quotas = _quotas.ToImmutable();
        var tokens = _tokens.ToImmutable();
        if (users == image.Users && rules == image.Rules && quotas == image.Quotas && tokens == image.Tokens)
        {
            return image;
        }

        return new AccessImage(users, rules, quotas) { Tokens = tokens };
    }

    private void SetCredential(string user, sbyte mechanism, ScramCredential? credential)
    {
        var hash = (ScramHash)mechanism;
        var known = _users.GetValueOrDefault(user) ?? UserCredentials.None;
        if (!Enum.IsDefined(hash) || (credential is null && known[hash] is null))
        {
            throw new InvalidDataException(
                $"The metadata log speaks of a credential of the user '{user}' for the mechanism {mechanism}, which does not exist.");
        }

        var changed = known.With(hash, credential);
        if (changed == UserCredentials.None)
        {
            _users.Remove(user);
        }
        else
        {
            _users[user] = changed;
        }
    }

    private void Replay(ClientQuotaRecord record)
    {
        var (entity, problem) = QuotaEntity.Of([.. record.Entity.Select(part => (part.EntityType, part.EntityName))]);
        if (entity is null)
        {
            throw new InvalidDataException($"The metadata log has a quota that is for nothing: {problem}");
        }

        var quotas = _quotas.GetValueOrDefault(entity)
            ?? ImmutableSortedDictionary.Create<string, double>(StringComparer.Ordinal);
        quotas = record.Remove ? quotas.Remove(record.Key) : quotas.SetItem(record.Key, record.Value);
        if (quotas.IsEmpty)
        {
            _quotas.Remove(entity);
        }
        else
        {
            _quotas[entity] = quotas;
        }
    }
}
