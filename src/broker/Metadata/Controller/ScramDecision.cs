using Milena.Metadata.Image;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Authentication;

namespace Milena.Metadata.Controller;

/// <summary>
/// Adds, replaces and removes the credentials of users (KIP-554). A user that the request names twice is not changed.
/// </summary>
public static class AlterUserScramCredentialsDecision
{
    /// <summary>Limited because a longer salt has no benefit, and the salt is sent on every login.</summary>
    private const int MaxSaltBytes = 256;

    /// <summary>A user's last password takes its delegation tokens with it. In Kafka, they outlive it.</summary>
    public static Decision Decide(MetadataImage image, AlterUserScramCredentialsRequest request)
    {
        var records = new List<IMessage>();
        var response = new AlterUserScramCredentialsResponse();
        var repeated = request.Deletions.Select(deletion => deletion.Name)
            .Concat(request.Upsertions.Select(upsertion => upsertion.Name))
            .GroupBy(name => name, StringComparer.Ordinal).Where(group => group.Count() > 1).Select(group => group.Key)
            .ToHashSet(StringComparer.Ordinal);
        response.Results.AddRange(repeated.Select(
            user => CreateUserResult(
                user,
                ErrorCode.DuplicateResource,
                "The credentials of a user can be altered only once in a request.")));
        foreach (var deletion in request.Deletions.Where(deletion => !repeated.Contains(deletion.Name)))
        {
            var (error, message) = ValidateDeletion(image, deletion);
            response.Results.Add(CreateUserResult(deletion.Name, error, message));
            if (error == ErrorCode.None)
            {
                records.Add(
                    new RemoveUserScramCredentialRecord { Name = deletion.Name, Mechanism = deletion.Mechanism });
            }
        }

        foreach (var upsertion in request.Upsertions.Where(upsertion => !repeated.Contains(upsertion.Name)))
        {
            var (error, message) = ValidateUpsertion(upsertion);
            response.Results.Add(CreateUserResult(upsertion.Name, error, message));
            if (error == ErrorCode.None)
            {
                var hash = (ScramHash)upsertion.Mechanism;
                records.Add(AccessRecords.Of(
                    upsertion.Name,
                    hash,
                    ScramCredential.Of(hash, upsertion.Salt, upsertion.SaltedPassword.Span, upsertion.Iterations)));
            }
        }

        var deletedUsers = records.OfType<RemoveUserScramCredentialRecord>()
            .Where(removal => IsLastCredential(image, removal))
            .Select(removal => Principal.User(removal.Name).ToString())
            .ToHashSet();
        return new Decision([.. records, .. TokenDecisions.RemoveAllOf(image, deletedUsers)], response);
    }

    /// <summary>Stores the keys that a mirror has read from its source.</summary>
    public static Decision SetKeys(MetadataImage image, SetScramKeysRequest request)
    {
        var (error, message) = ValidateKeys(request);
        var credential = new ScramCredential(
            request.Salt.ToArray(), request.StoredKey.ToArray(), request.ServerKey.ToArray(), request.Iterations);
        return new Decision(
            error == ErrorCode.None ? [AccessRecords.Of(request.Name, (ScramHash)request.Mechanism, credential)] : [],
            new SetScramKeysResponse { ErrorCode = error, ErrorMessage = message });
    }

    private static bool IsLastCredential(MetadataImage image, RemoveUserScramCredentialRecord removal) =>
        image.Access.Users[removal.Name].With((ScramHash)removal.Mechanism, credential: null) == UserCredentials.None;

    private static (ErrorCode Error, string? Message) ValidateKeys(SetScramKeysRequest request)
    {
        if (request.ServerKey.Length != request.StoredKey.Length)
        {
            return (ErrorCode.UnacceptableCredential, "The two keys of a credential have the same length.");
        }

        // A key has the same length as a salted password, so the validation of an upsertion can be reused.
        return ValidateUpsertion(new AlterUserScramCredentialsRequest.ScramCredentialUpsertion
        {
            Name = request.Name,
            Mechanism = request.Mechanism,
            Iterations = request.Iterations,
            Salt = request.Salt,
            SaltedPassword = request.StoredKey,
        });
    }

    private static (ErrorCode Error, string? Message) ValidateDeletion(
        MetadataImage image, AlterUserScramCredentialsRequest.ScramCredentialDeletion deletion)
    {
        if (ValidateUserAndMechanism(deletion.Name, deletion.Mechanism) is { } error)
        {
            return error;
        }

        var hash = (ScramHash)deletion.Mechanism;
        if (image.Access.Users.GetValueOrDefault(deletion.Name)?[hash] is null)
        {
            return (ErrorCode.ResourceNotFound, $"The user has no credential for {hash.MechanismName()}.");
        }

        return (ErrorCode.None, null);
    }

    private static (ErrorCode Error, string? Message) ValidateUpsertion(
        AlterUserScramCredentialsRequest.ScramCredentialUpsertion upsertion)
    {
        if (ValidateUserAndMechanism(upsertion.Name, upsertion.Mechanism) is { } error)
        {
            return error;
        }

        if (upsertion.Iterations < ScramCredential.MinIterations)
        {
            return (ErrorCode.UnacceptableCredential,
                $"A password is hashed at least {ScramCredential.MinIterations} times.");
        }

        if (upsertion.Iterations > ScramCredential.MaxIterations)
        {
            return (ErrorCode.UnacceptableCredential,
                $"A password is hashed at most {ScramCredential.MaxIterations} times.");
        }

        if (upsertion.Salt.Length is 0 or > MaxSaltBytes)
        {
            return (ErrorCode.UnacceptableCredential, $"A salt has 1 to {MaxSaltBytes} bytes.");
        }

        var hash = (ScramHash)upsertion.Mechanism;
        if (upsertion.SaltedPassword.Length != hash.Length())
        {
            return (ErrorCode.UnacceptableCredential,
                $"A salted password for {hash.MechanismName()} has {hash.Length()} bytes.");
        }

        return (ErrorCode.None, null);
    }

    private static (ErrorCode, string)? ValidateUserAndMechanism(string user, sbyte mechanism)
    {
        if (user.Length == 0)
        {
            return (ErrorCode.UnacceptableCredential, "The name of a user cannot be empty.");
        }

        if (!Enum.IsDefined((ScramHash)mechanism))
        {
            return (ErrorCode.UnsupportedSaslMechanism, $"There is no SCRAM mechanism with the number {mechanism}.");
        }

        return null;
    }

    private static AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult CreateUserResult(
        string user, ErrorCode error, string? message) =>
        new() { User = user, ErrorCode = error, ErrorMessage = message };
}
