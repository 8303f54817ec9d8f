using Parquet;
using Parquet.Schema;

namespace Milena.Connectors.S3;

/// <summary>
/// Buffers the values of one field until their row group is written. Definition and repetition levels locate them in nested values, as in Dremel.
/// </summary>
internal abstract class ParquetColumn(DataField place)
{
    public DataField Field => place;

    protected List<int> Definitions { get; } = [];

    protected List<int> Repetitions { get; } = [];

    public virtual void Add(object value, int repetition)
    {
        Definitions.Add(place.MaxDefinitionLevel);
        Repetitions.Add(repetition);
    }

    /// <param name="definition">How many levels above it have a value.</param>
    public void AddMissing(int definition, int repetition)
    {
        Definitions.Add(definition);
        Repetitions.Add(repetition);
    }

    /// <summary>Writes the values, and forgets them.</summary>
    public abstract Task WriteAsync(ParquetRowGroupWriter group, CancellationToken cancellation);
}

internal sealed class ParquetColumn<T>(DataField place, Func<object, T> convert) : ParquetColumn(place)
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
        await group.WriteAllPartsAsync<T>(
            Field, _values.ToArray(), LevelsOf(Definitions, Field.MaxDefinitionLevel), LevelsOf(Repetitions, Field.MaxRepetitionLevel), cancellation);
        _values.Clear();
        Definitions.Clear();
        Repetitions.Clear();
    }

    /// <returns>Null where all are the same, which the file then leaves out.</returns>
    private static ReadOnlyMemory<int>? LevelsOf(List<int> levels, int highest)
    {
        if (highest == 0)
        {
            return null;
        }

        return levels.ToArray();
    }
}
