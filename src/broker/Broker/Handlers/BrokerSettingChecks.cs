using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Network;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Handlers;

/// <summary>
/// Validates changes to brokers' settings before they go to the controller, which knows neither this broker's
/// configuration nor its free ports.
/// </summary>
/// <remarks>
/// A listener change must be sent to the affected broker. The exception is a reset to the static configuration, which
/// any broker forwards, because the affected broker may be permanently down.
/// </remarks>
internal static class BrokerSettingChecks
{
    /// <returns>An error message, or null if the change may be forwarded to the controller.</returns>
    public static string? Check(
        BrokerContext broker, RequestContext context, IncrementalAlterConfigsRequest.AlterConfigsResource resource)
    {
        var target = new ConfigResource((ConfigResourceType)resource.ResourceType, resource.ResourceName);
        return ValidateChange(broker, context, target, DecideChange);

        Decision DecideChange(MetadataImage image, ControllerContext controller) =>
            AlterConfigsDecision.Decide(
                image, new IncrementalAlterConfigsRequest { Resources = [resource] }, controller);
    }

    /// <returns>An error message, or null if the change may be forwarded to the controller.</returns>
    public static string? Check(
        BrokerContext broker, RequestContext context, AlterConfigsRequest.AlterConfigsResource resource)
    {
        var target = new ConfigResource((ConfigResourceType)resource.ResourceType, resource.ResourceName);
        return ValidateChange(broker, context, target, DecideChange);

        Decision DecideChange(MetadataImage image, ControllerContext controller) =>
            AlterConfigsDecision.Decide(image, new AlterConfigsRequest { Resources = [resource] }, controller);
    }

    /// <param name="decide">Runs the controller's logic locally as a dry run, to get the resulting records.</param>
    private static string? ValidateChange(
        BrokerContext broker,
        RequestContext context,
        ConfigResource target,
        Func<MetadataImage, ControllerContext, Decision> decide)
    {
        if (target.Type != ConfigResourceType.Broker)
        {
            return null;
        }

        var before = broker.Image;
        var decision = decide(before, new ControllerContext(broker.Settings, Random.Shared, Guid.NewGuid));
        var records = decision.Records.OfType<ConfigRecord>().ToList();
        if (records.Count == 0)
        {
            return null;
        }

        var after = before.With(records);
        var brokerId = target == ConfigResource.AllBrokers ? -1 : int.Parse(target.Name, CultureInfo.InvariantCulture);
        var configs = new ConfigResolver(broker.Settings, brokerId);
        foreach (var record in records.Where(record => DynamicBrokerSettings.Contains(record.Name)))
        {
            var error = BrokerSettingRules.Check(
                record.Name,
                name => configs.BrokerValue(before, name),
                name => configs.BrokerValue(after, name),
                name => configs.TopicValue(after, topic: "", name));
            if (error is not null)
            {
                return error;
            }
        }

        var changesListeners = records.Exists(record => ListenerSettings.DecidesLogin(record.Name));
        if (!changesListeners)
        {
            return null;
        }

        if (brokerId == broker.BrokerId)
        {
            return broker.ListenersError(after, context.Connection.ListenerName);
        }

        var hasDynamicListeners = after.ConfigOf(target).Keys.Any(ListenerSettings.DecidesLogin);
        return hasDynamicListeners ? $"Broker {target.Name} itself has to be asked for its listeners." : null;
    }
}
