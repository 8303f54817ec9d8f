using System.Text.RegularExpressions;
using Milena.Security;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// The permission that a UI control requires: an operation on a resource, as checked by the broker or service.
/// </summary>
/// <param name="Name">Null for any resource of the type.</param>
public sealed partial record Right(Operation Operation, ResourceType Type, string? Name)
{
    /// <summary>The ACL wildcard that matches all resources of a type.</summary>
    public const string Every = "*";

    /// <summary>To create, change, restart or delete connectors, and to check or preview their settings.</summary>
    public static Right ChangeConnectors { get; } = Cluster(Operation.Alter).AtService();

    /// <summary>Whether an HTTP service checks the right. Services without logins check nothing.</summary>
    public bool IsAtService { get; private init; }

    /// <summary>Whether the right changes something. Read on a group does, because it commits offsets.</summary>
    public bool IsChange => Operation switch
    {
        Operation.Describe or Operation.DescribeConfigs => false,
        Operation.Read => Type == ResourceType.Group,
        _ => true,
    };

    public static Right Cluster(Operation operation) => new(operation, ResourceType.Cluster, Resource.Cluster.Name);

    /// <param name="name">Null for any topic, <see cref="Every"/> for all.</param>
    public static Right Topic(Operation operation, string? name = null) => new(operation, ResourceType.Topic, name);

    /// <param name="id">Null for any group, <see cref="Every"/> for all.</param>
    public static Right Group(Operation operation, string? id = null) => new(operation, ResourceType.Group, id);

    /// <summary>
    /// The registry checks rights on the subject's topic: Write registers, Delete deletes, and Alter changes settings.
    /// </summary>
    /// <param name="subject">
    /// Null for any subject, <see cref="Every"/> for all. An empty name or a context stands for the cluster.
    /// </param>
    public static Right Subject(Operation operation, string? subject = null)
    {
        if (subject is null)
        {
            return Topic(operation).AtService();
        }

        var topic = TopicOfSubject().Match(subject).Groups["topic"].Value;
        var right = topic.Length > 0 ? Topic(operation, topic) : Cluster(operation);
        return right.AtService();
    }

    /// <summary>The same right where an HTTP service checks it, such as SQL.</summary>
    public Right AtService() => this with { IsAtService = true };

    /// <summary>Captures a subject's topic, without the context prefix and the -key or -value suffix.</summary>
    [GeneratedRegex(@"^(:\.[^:]*:?)?((?<topic>.+)-(key|value)|(?<topic>.*))\z", RegexOptions.Singleline)]
    private static partial Regex TopicOfSubject();
}
