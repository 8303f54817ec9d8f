namespace Milena.Connectors.Changes;

/// <summary>
/// Collects where the settings do not work for a table. Sources add to it while they read ahead, and the task reports
/// from its own thread.
/// </summary>
internal sealed class TableWarnings
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, (string Schema, string Name)> _tablesByTopic = [];
    private readonly NameList _sharingTables = new();
    private readonly NameList _unmaskedColumns = new();
    private string? _topicWarning;
    private string? _maskWarning;

    /// <summary>True at first, because the status may still show the warnings of an earlier run.</summary>
    private bool _isReportDue = true;

    public void CheckTopic(string topic, string schema, string name)
    {
        lock (_lock)
        {
            _tablesByTopic.TryAdd(topic, (schema, name));
            var first = _tablesByTopic[topic];
            if (first == (schema, name))
            {
                return;
            }

            var tables = _sharingTables.Add([$"{first.Schema}.{first.Name}", $"{schema}.{name}"]);
            _topicWarning = "Tables share a topic, so their rows replace each other if their keys are equal. "
                + $"Rename them, or give each a connector with its own {ChangeConfig.Prefix}. Tables: {tables}.";
            _isReportDue = true;
        }
    }

    public void AddUnmaskedColumn(string column)
    {
        lock (_lock)
        {
            if (!_unmaskedColumns.Contains(column))
            {
                _maskWarning = "Masks and truncations apply only to strings, and not to record keys. "
                    + $"These columns stay readable: {_unmaskedColumns.Add([column])}.";
                _isReportDue = true;
            }
        }
    }

    public void ReportChanges(IPluginContext context)
    {
        lock (_lock)
        {
            if (_isReportDue)
            {
                _isReportDue = false;
                context.ReportDataLoss("topics", _topicWarning);
                context.ReportStatus("masks", _maskWarning);
            }
        }
    }
}
