using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Resources;

/// <summary>The running applications that a resource file does not describe, as far as their groups show.</summary>
internal sealed class ActiveTopicUsers(List<GroupDescription> groups)
{
    /// <summary>Groups that this client may not describe are left out.</summary>
    public static async Task<ActiveTopicUsers> ReadAsync(
        AdminClient admin, ResourceSet wanted, CancellationToken cancellation)
    {
        var listed = await admin.ListGroupsAsync(cancellation: cancellation);
        var ids = listed.Select(group => group.Id).Where(id => !IsManagedByFile(id, wanted));
        var described = await admin.DescribeGroupsAsync(ids, cancellation: cancellation);
        var failure = described.Errors.Values.FirstOrDefault(
            error => error.Code is not (ErrorCode.GroupAuthorizationFailed or ErrorCode.GroupIdNotFound));
        if (failure is not null)
        {
            throw failure;
        }

        return new([.. described.Values.Values.Where(group => group.Members.Count > 0)]);
    }

    /// <returns>A group that reads the topic or keeps its state there; null if there is none.</returns>
    public string? FindGroup(string topic) =>
        groups.Find(group => ReadsTopic(group, topic) || OwnsTopic(group, topic))?.Id;

    /// <summary>The plan itself ends these connectors and queries, or spares their topics.</summary>
    private static bool IsManagedByFile(string group, ResourceSet wanted)
    {
        if (group.StartsWith("connect-", StringComparison.Ordinal))
        {
            return wanted.Connectors is not null;
        }

        return group.StartsWith("_confluent-ksql-", StringComparison.Ordinal) && wanted.Sql is not null;
    }

    private static bool ReadsTopic(GroupDescription group, string topic) =>
        group.Members.SelectMany(member => member.Partitions).Any(partition => partition.Topic == topic);

    private static bool OwnsTopic(GroupDescription group, string topic) =>
        topic.StartsWith($"{group.Id}-", StringComparison.Ordinal)
        && topic.EndsWith("-changelog", StringComparison.Ordinal);
}
