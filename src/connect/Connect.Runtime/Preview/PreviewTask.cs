using System.Threading.Channels;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>One task of a source whose records are shown and not sent.</summary>
/// <param name="connector">The settings of the connector.</param>
/// <param name="own">The settings of this task, which override the connector's.</param>
internal sealed class PreviewTask(
    Plugin plugin,
    IReadOnlyDictionary<string, string?> connector,
    IReadOnlyDictionary<string, string?> own,
    PreviewContext context,
    WorkerDependencies parts)
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, string?> _settings =
        connector.Concat(own).GroupBy(pair => pair.Key).ToDictionary(group => group.Key, group => group.Last().Value);

    /// <exception cref="Exception">The task has failed or was stopped.</exception>
    public async Task RunAsync(ChannelWriter<PreviewRecord> records, CancellationToken ending)
    {
        await using var source = plugin.Create<SourceConnector>();
        using var converters = new RecordConverters(parts.Plugins, parts.Schemas, _settings, parts.WorkerSettings);
        using var transforms = new TransformChain(parts.Plugins, _settings);
        var isTolerant = ConnectorSettings.Common.Parse(_settings).GetString(ConnectorSettings.Tolerance)
            .Equals("all", StringComparison.OrdinalIgnoreCase);
        await using var task = source.CreateTask();
        await task.StartAsync(context, source.Config.Parse(_settings), ending);
        while (true)
        {
            var batch = await PollWithRetryAsync(task, ending);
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

                    previewRecord = await PreviewRecord.ConvertAsync(transformed, converters, processing, ending);
                }
                catch (Exception e) when (!ending.IsCancellationRequested)
                {
                    var failure = $"A record of {record.Topic} fails at the stage {processing.Stage}, in {processing.ClassName}: {e.Message}";
                    if (!isTolerant
                        || !ErrorClassifier.IsRecordError(new RecordFailure(processing.Stage, processing.ClassName, e)))
                    {
                        throw new ConnectException(failure, e);
                    }

                    context.Tell("passed over", failure);
                    context.ReportDropped(
                        SourceMap.ToCanonicalText(record.SourceOffset), $"{processing.Stage}: {e.Message}");
                    continue;
                }

                await records.WriteAsync(previewRecord, ending);
            }
        }
    }

    private async Task<IReadOnlyList<SourceRecord>> PollWithRetryAsync(SourceTask task, CancellationToken ending)
    {
        while (true)
        {
            ending.ThrowIfCancellationRequested();
            try
            {
                return await task.PollAsync(ending) ?? [];
            }
            catch (RetriableException e)
            {
                context.Tell("tries again", e.Message);
                var pauseTicks = Math.Clamp(e.RetryAfter.Ticks, RetryBackoff.Ticks, TimeSpan.TicksPerDay);
                await Task.Delay(TimeSpan.FromTicks(pauseTicks), parts.Time, ending);
            }
        }
    }
}
