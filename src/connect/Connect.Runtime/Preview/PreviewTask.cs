using System.Threading.Channels;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>One task of a source whose records are shown and not sent.</summary>
/// <param name="connectorSettings">The settings of the connector.</param>
/// <param name="taskSettings">The settings of this task, which override the connector's.</param>
internal sealed class PreviewTask(
    Plugin plugin,
    IReadOnlyDictionary<string, string?> connectorSettings,
    IReadOnlyDictionary<string, string?> taskSettings,
    PreviewContext context,
    WorkerDependencies dependencies)
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, string?> _settings =
        connectorSettings.Concat(taskSettings)
            .GroupBy(pair => pair.Key)
            .ToDictionary(group => group.Key, group => group.Last().Value);

    /// <exception cref="Exception">The task has failed or was stopped.</exception>
    public async Task RunAsync(ChannelWriter<PreviewRecord> records, CancellationToken cancellation)
    {
        await using var source = plugin.Create<SourceConnector>();
        using var converters =
            new RecordConverters(dependencies.Plugins, dependencies.Schemas, _settings, dependencies.WorkerSettings);
        using var transforms = new TransformChain(dependencies.Plugins, _settings);
        var isTolerant = ConnectorSettings.Common.Parse(_settings).GetString(ConnectorSettings.Tolerance)
            .Equals("all", StringComparison.OrdinalIgnoreCase);
        await using var task = source.CreateTask();
        await task.StartAsync(context, source.Config.Parse(_settings), cancellation);
        while (true)
        {
            var batch = await PollWithRetryAsync(task, cancellation);
            foreach (var record in batch.Where(record => !record.IsOffsetAlone))
            {
                var processing = new ProcessingContext();
                PreviewRecord previewRecord;
                try
                {
                    if (transforms.Apply(record, processing) is not { } transformed)
                    {
                        continue;
                    }

                    previewRecord = await PreviewRecord.ConvertAsync(transformed, converters, processing, cancellation);
                }
                catch (Exception e) when (!cancellation.IsCancellationRequested)
                {
                    var failure = $"A record of {record.Topic} fails at the stage {processing.Stage}, in {processing.ClassName}: {e.Message}";
                    if (!isTolerant
                        || !ErrorClassifier.IsRecordError(new RecordFailure(processing.Stage, processing.ClassName, e)))
                    {
                        throw new ConnectException(failure, e);
                    }

                    context.ReportStatus("passed over", failure);
                    context.ReportDropped(
                        SourceMap.ToCanonicalText(record.SourceOffset), $"{processing.Stage}: {e.Message}");
                    continue;
                }

                await records.WriteAsync(previewRecord, cancellation);
            }
        }
    }

    private async Task<IReadOnlyList<SourceRecord>> PollWithRetryAsync(SourceTask task, CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                return await task.PollAsync(cancellation) ?? [];
            }
            catch (RetriableException e)
            {
                context.ReportStatus("tries again", e.Message);
                var pauseTicks = Math.Clamp(e.RetryAfter.Ticks, RetryBackoff.Ticks, TimeSpan.TicksPerDay);
                await Task.Delay(TimeSpan.FromTicks(pauseTicks), dependencies.Time, cancellation);
            }
        }
    }
}
