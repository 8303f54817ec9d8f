using Milena.Client;

namespace Milena.Operations.Mirrors.Failover;

/// <summary>Moves the role of the active site with each topic, and with it the delivery of schedules.</summary>
internal sealed class SiteRoleCopier : IMirrorCopier, IAsyncDisposable
{
    public const string Roles = "roles";

    private readonly SourceStandby _source = new();

    public string Kind => Roles;

    public TimeSpan Interval => TimeSpan.FromSeconds(2);

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation) =>
    [
        .. await _source.UpdateAsync(context, cancellation),
        .. await LostDeliveries.RepeatAsync(context, cancellation),
    ];

    public Task CopyAloneAsync(MirrorContext context, CancellationToken cancellation) =>
        LostDeliveries.RepeatAsync(context, cancellation);

    public async Task FinishAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        if (!topics[0].IsForced)
        {
            await ScheduleHandover.StopAtSourceAsync(context, topics, cancellation);
            return;
        }

        await LostDeliveries.PlanChecksAsync(context, topics, cancellation);
        await _source.UpdateAsync(context, cancellation);
    }

    public async Task FinishAloneAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var schedules = await ScheduleHandover.FindScheduleTopicsAsync(context, cancellation);
        var moving = topics.IntersectBy(schedules.Select(entry => entry.Topic.Name), topic => topic.Name);
        await SourceStandby.SupersedeLaterAsync(context, moving, cancellation);
        await LostDeliveries.PlanChecksAsync(context, topics, cancellation);
    }

    public async Task<IReadOnlyList<MirrorNote>> TakeOverAsync(MirrorContext context, CancellationToken cancellation)
    {
        var notes = await LostDeliveries.RepeatAsync(context, cancellation);
        if (context.Stored.IsPaused)
        {
            notes.Add(new(
                "source",
                $"A paused mirror cannot tell it of the failover: milena mirror resume {context.Name}",
                IsWarning: true));
        }

        return notes;
    }

    public async ValueTask DisposeAsync() => await _source.WithdrawIfEndedAsync();
}
