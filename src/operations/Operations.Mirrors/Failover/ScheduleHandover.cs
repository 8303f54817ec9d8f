using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Failover;

/// <summary>Ends the source's deliveries for a planned cutover, so that only one site delivers a schedule.</summary>
internal static class ScheduleHandover
{
    /// <summary>Finds the mirror's schedule topics, each with the name of its target.</summary>
    public static async Task<List<(MirrorTopic Topic, string Target)>> FindScheduleTopicsAsync(
        MirrorContext context, CancellationToken cancellation)
    {
        var settings = await context.Own.Admin.DescribeConfigsAsync(
            context.Topics.Select(topic => ConfigResource.Topic(topic.Name)),
            [Schedules.TargetSetting],
            cancellation: cancellation);
        return
        [
            .. from topic in context.Topics
               let target = settings[ConfigResource.Topic(topic.Name)].GetValueOrDefault(Schedules.TargetSetting)?.Value
               where !string.IsNullOrEmpty(target)
               select (topic, target),
        ];
    }

    /// <param name="topics">The topics of the cutover.</param>
    /// <exception cref="MirrorRejectedException">Both sites would deliver, or neither.</exception>
    public static async Task StopAtSourceAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var moving = topics.Select(topic => topic.Name).ToHashSet();
        var staying = context.Topics.Where(topic => !topic.HasLeftSource())
            .Select(topic => topic.Name)
            .Except(moving)
            .ToHashSet();
        foreach (var (topic, target) in await FindScheduleTopicsAsync(context, cancellation))
        {
            string[] pair = [topic.Name, target];
            if (topic.HasLeftSource() || !moving.Overlaps(pair))
            {
                continue;
            }

            if (await IsPausedAtSourceAsync(context, topic.Name, cancellation))
            {
                continue;
            }

            if (staying.Overlaps(pair))
            {
                throw new MirrorRejectedException(
                    $"The source delivers the schedules of {topic.Name} to {target}. Cut over both topics together.");
            }

            if (!await SourceStandby.TrySupersedeAsync(context, topic, cancellation))
            {
                throw new MirrorRejectedException(
                    $"The mirror cannot end the source's deliveries from {topic.Name}. Pause them there, and resume "
                    + $"them here afterwards: milena config set topic {topic.Name} {Schedules.PausedSetting}=true");
            }
        }
    }

    private static async Task<bool> IsPausedAtSourceAsync(
        MirrorContext context, string topic, CancellationToken cancellation)
    {
        var settings = await context.Source.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation);
        return bool.Parse(settings.GetValueOrDefault(Schedules.PausedSetting)?.Value ?? "false");
    }
}
