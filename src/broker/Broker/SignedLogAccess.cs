using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker;

/// <summary>
/// Guards the log id of a topic that <see cref="StateTopic.IsSigned"/>. Permissions on topics alone must not make old
/// records valid again, such as a list with a removed plug-in.
/// </summary>
internal static class SignedLogAccess
{
    public const string Error = $"Setting {LogHistory.IdSetting} of this topic needs Alter on the cluster.";

    /// <summary>Starting a mirror needs the same permission.</summary>
    private static readonly Principal Mirrors = Principal.Service("mirror");

    public static bool Allows(RequestContext context, string topic, IEnumerable<string> settings)
    {
        if (!settings.Contains(LogHistory.IdSetting) || StatefulFeatures.FindTopic(topic) is not { IsSigned: true })
        {
            return true;
        }

        return context.Connection.Principal == Mirrors || context.Allows(Operation.Alter, Resource.Cluster);
    }

    /// <summary>Removes the topics that the client may not create with their settings, and returns them.</summary>
    public static List<CreateTopicsRequest.CreatableTopic> TakeRejected(
        RequestContext context, List<CreateTopicsRequest.CreatableTopic> topics)
    {
        var rejected =
            topics.FindAll(topic => !Allows(context, topic.Name, topic.Configs.Select(config => config.Name)));
        topics.RemoveAll(rejected.ToHashSet().Contains);
        return rejected;
    }
}
