using Milena.Connect.Api;
using Milena.Http;
using Milena.Security;

namespace Milena.Connect.Runtime;

/// <summary>
/// The user who last set a connector's settings. Tasks use the worker's client, so they ask here before they use a
/// topic.
/// </summary>
/// <param name="user">Null for a connector that may do whatever its worker may.</param>
internal sealed class ConnectorOwner(HttpCaller? user)
{
    private const string ScheduleTargetSuffix = ".milena.schedule.target";

    public static ConnectorOwner Unrestricted { get; } = new(user: null);

    /// <summary>The form in which the config topic stores an owner.</summary>
    /// <returns>Null without a login, and for a service, which owns nothing.</returns>
    public static string? Format(HttpCaller? caller) =>
        caller is null || caller.Principal.Type == Principal.ServiceType ? null : caller.Requester.ToString();

    public static OwnerDeniedException CreateMissingError(ConnectorConfig connector) => new(
        "The connector waits for an owner. Start the nodes with milena.default-owner=User:NAME, "
            + $"or become its owner: milena connect resume {connector.Name}");

    /// <summary>Checks what the settings name. A source's topics are known only after its transforms.</summary>
    /// <inheritdoc cref="Require" path="/exception"/>
    public void CheckSettings(IReadOnlyDictionary<string, string?> settings, bool isSink)
    {
        if (isSink)
        {
            CheckSinkSettings(settings);
        }
        else
        {
            CheckSourceSettings(settings);
        }
    }

    /// <exception cref="OwnerDeniedException">The owner lacks the permission.</exception>
    public void Require(Operation operation, Resource resource)
    {
        // Only a denial is audited here, because tasks ask for each batch or record.
        if (user is null || user.WouldAllow(operation, resource) || user.May(operation, resource))
        {
            return;
        }

        throw new OwnerDeniedException(
            $"The connector has the permissions of {user.Principal}, who is denied the operation {operation} on "
                + $"{resource.Type}:{resource.Name}. Grant it, or let a user who has it change the connector.");
    }

    private void CheckSinkSettings(IReadOnlyDictionary<string, string?> settings)
    {
        foreach (var topic in settings.ListOf(RunnerSettings.Topics))
        {
            Require(Operation.Read, Resource.Topic(topic));
        }

        if (settings.GetValueOrDefault(SinkGroup.Setting) is { } group)
        {
            Require(Operation.Read, Resource.Group(group));
        }

        if (settings.GetValueOrDefault(DeadLetters.TopicName)?.Trim() is { Length: > 0 } deadLetterTopic)
        {
            Require(Operation.Write, Resource.Topic(deadLetterTopic));
        }
    }

    private void CheckSourceSettings(IReadOnlyDictionary<string, string?> settings)
    {
        if (settings.GetValueOrDefault(ExactlyOnce.OffsetsTopic) is { Length: > 0 } offsetTopic)
        {
            Require(Operation.Read, Resource.Topic(offsetTopic));
            Require(Operation.Write, Resource.Topic(offsetTopic));
        }

        // A schedule topic passes its records on, and the authorizer knows its target only once the topic exists.
        foreach (var (name, target) in settings.Under(TopicCreation.Prefix))
        {
            if (name.EndsWith(ScheduleTargetSuffix, StringComparison.Ordinal) && target is not null)
            {
                Require(Operation.Write, Resource.Topic(target.Trim()));
            }
        }
    }
}

/// <summary>Fails a task whatever <c>errors.tolerance</c> says, so that no record is skipped for a denial.</summary>
internal sealed class OwnerDeniedException(string message) : ConnectException(message);
