using Parquet;
using Parquet.Schema;

namespace Milena.Connectors.S3;

/// <summary>
/// Buffers the values of one field until their row group is written. Definition and repetition levels locate them in
/// nested values, as in Dremel.
/// </summary>
internal abstract class ParquetColumn(DataField dataField)
{
    public DataField Field => dataField;

    protected List<int> Definitions { get; } = [];

    protected List<int> Repetitions { get; } = [];

    public virtual void Add(object value, int repetition)
    {
        Definitions.Add(dataField.MaxDefinitionLevel);
        Repetitions.Add(repetition);
    }

    /// <param name="definition">The definition level: the number of enclosing levels that are not null.</param>
    public void AddMissing(int definition, int repetition)
    {
        Definitions.Add(definition);
        Repetitions.Add(repetition);
    }

    /// <summary>Writes the buffered values and clears the buffer.</summary>
    public abstract Task WriteAsync(ParquetRowGroupWriter group, CancellationToken cancellation);
}

internal sealed class ParquetColumn<T>(DataField dataField, Func<object, T> convert) : ParquetColumn(dataField)
    where T : struct
{
    private readonly List<T> _values = [];

    public override void Add(object value, int repetition)
    {
        _values.Add(convert(value));
        base.Add(value, repetition);
    }

    public override async Task WriteAsync(ParquetRowGroupWriter group, CancellationToken cancellation)
    {
        var definitions = GetLevelsToWrite(Definitions, Field.MaxDefinitionLevel);
        var repetitions = GetLevelsToWrite(Repetitions, Field.MaxRepetitionLevel);
        await group.WriteAllPartsAsync<T>(Field, _values.ToArray(), definitions, repetitions, cancellation);
        _values.Clear();
        Definitions.Clear();
        Repetitions.Clear();
    }

    /// <returns>Null if the maximum level is 0, in which case Parquet omits the levels.</returns>
    private static ReadOnlyMemory<int>? GetLevelsToWrite(List<int> levels, int maxLevel)
    {
        if (maxLevel == 0)
        {
            return null;
        }

        return levels.ToArray();
    }
}
