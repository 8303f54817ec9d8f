using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Authentication;

namespace Milena.Broker.Handlers;

/// <summary>Lists the users that can log in by SCRAM, without their secrets (KIP-554).</summary>
public sealed class DescribeUserScramCredentialsHandler(BrokerContext broker)
    : GuardedApiHandler<DescribeUserScramCredentialsRequest>(
        ApiKey.DescribeUserScramCredentials, new(0, 0), [new(Operation.Describe, ResourceType.Cluster)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeUserScramCredentialsRequest request)
    {
        var users = broker.Image.Access.Users;
        var response = new DescribeUserScramCredentialsResponse();
        if (request.Users is not { Count: > 0 })
        {
            response.Results.AddRange(users.Select(user => DescribeUser(user.Key, user.Value)));
            return ResponseTo(response);
        }

        foreach (var occurrences in request.Users.GroupBy(user => user.Name, StringComparer.Ordinal))
        {
            var name = occurrences.Key;
            if (occurrences.Count() > 1)
            {
                response.Results.Add(
                    CreateUserError(name, ErrorCode.DuplicateResource, "Each user must appear at most once."));
            }
            else if (users.TryGetValue(name, out var credentials))
            {
                response.Results.Add(DescribeUser(name, credentials));
            }
            else
            {
                var message = $"There is no user '{ErrorText.Clip(name)}' with a SCRAM credential.";
                response.Results.Add(CreateUserError(name, ErrorCode.ResourceNotFound, message));
            }
        }

        return ResponseTo(response);
    }

    protected override IResponseMessage Reject(
        DescribeUserScramCredentialsRequest request, short version, ErrorCode error) =>
        new DescribeUserScramCredentialsResponse
        {
            ErrorCode = error,
            ErrorMessage = RequestAuthorization.Explain(error),
        };

    private static DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult DescribeUser(
        string name, UserCredentials credentials)
    {
        var result = new DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult { User = name };
        foreach (var hash in ScramHashes.All)
        {
            if (credentials[hash] is { } credential)
            {
                result.CredentialInfos.Add(new() { Mechanism = (sbyte)hash, Iterations = credential.Iterations });
            }
        }

        return result;
    }

    private static DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult CreateUserError(
        string name, ErrorCode error, string message) =>
        new() { User = name, ErrorCode = error, ErrorMessage = message };
}

/// <summary>Adds, changes and removes users that log in by SCRAM, through the controller (KIP-554).</summary>
public sealed class AlterUserScramCredentialsHandler(BrokerContext broker)
    : ForwardingHandler<AlterUserScramCredentialsRequest>(
        broker, ApiKey.AlterUserScramCredentials, new(0, 0), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override AlterUserScramCredentialsResponse Failed(
        AlterUserScramCredentialsRequest request, ErrorCode error, string? message)
    {
        var deletedUsers = request.Deletions.Select(deletion => deletion.Name);
        var upsertedUsers = request.Upsertions.Select(upsertion => upsertion.Name);
        var response = new AlterUserScramCredentialsResponse();
        foreach (var name in deletedUsers.Concat(upsertedUsers).Distinct(StringComparer.Ordinal))
        {
            response.Results.Add(new() { User = name, ErrorCode = error, ErrorMessage = message });
        }

        return response;
    }
}

/// <summary>
/// A Milena-specific API that returns the stored SCRAM keys, so that another cluster's mirror can copy them.
/// </summary>
/// <remarks>
/// Weak passwords can be guessed from the keys. So a client needs both Alter and ClusterAction, the permission of
/// brokers.
/// </remarks>
public sealed class DescribeScramKeysHandler(BrokerContext broker) : GuardedApiHandler<DescribeScramKeysRequest>(
    ApiKey.DescribeScramKeys,
    new(0, 0),
    [new(Operation.Alter, ResourceType.Cluster), new(Operation.ClusterAction, ResourceType.Cluster)])
{
    /// <summary>
    /// This cluster's mirror service, which reads the keys to compare them with its source's. It is exempt from the
    /// ClusterAction check, because logging in as a service already requires that permission.
    /// </summary>
    private static readonly Principal MirrorServicePrincipal = Principal.Service("mirror");

    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeScramKeysRequest request)
    {
        if (context.Connection.Principal != MirrorServicePrincipal
            && !context.Allows(Operation.ClusterAction, Resource.Cluster))
        {
            return ResponseTo(Reject(request, context.ApiVersion, ErrorCode.ClusterAuthorizationFailed));
        }

        var credentials =
            from user in broker.Image.Access.Users
            from hash in ScramHashes.All
            let credential = user.Value[hash]
            where credential is not null
            select new DescribeScramKeysResponse.StoredCredential
            {
                Name = user.Key,
                Mechanism = (sbyte)hash,
                Iterations = credential.Iterations,
                Salt = credential.Salt,
                StoredKey = credential.StoredKey,
                ServerKey = credential.ServerKey,
            };
        return ResponseTo(new DescribeScramKeysResponse { Credentials = [.. credentials] });
    }

    protected override IResponseMessage Reject(DescribeScramKeysRequest request, short version, ErrorCode error) =>
        new DescribeScramKeysResponse { ErrorCode = error };
}

/// <summary>
/// A Milena-specific API that stores SCRAM keys copied from another cluster, through the controller.
/// </summary>
public sealed class SetScramKeysHandler(BrokerContext broker) : ForwardingHandler<SetScramKeysRequest>(
    broker, ApiKey.SetScramKeys, new(0, 0), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override SetScramKeysResponse Failed(SetScramKeysRequest request, ErrorCode error, string? message) =>
        new() { ErrorCode = error, ErrorMessage = message ?? "" };
}
