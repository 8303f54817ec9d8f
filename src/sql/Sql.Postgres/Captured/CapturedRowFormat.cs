using System.Buffers;
using System.Runtime.CompilerServices;
using Milena.Schemas;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres.Captured;

/// <summary>Reads the changes of a captured table as its rows, each with its own schema.</summary>
/// <remarks>
/// Only the needed columns can reject a record. So a query survives when the database drops or changes another column.
/// </remarks>
/// <param name="columns">With their exact types.</param>
/// <param name="declaredKey">The schema of the keys when the table was created.</param>
/// <param name="isNeeded">As in <see cref="RowFormat.Only"/>.</param>
internal sealed class CapturedRowFormat(
    IReadOnlyList<Column> columns,
    DataType declaredKey,
    ISchemaRegistry? registry,
    bool isExact,
    Func<string, bool> isNeeded) : RowFormat(columns)
{
    private readonly TypedRecords _records = new(registry);
    private readonly ConditionalWeakTable<DataType, RowPlan> _plansBySchema = [];

    public override RowFormat Only(Func<string, bool> isNeeded) =>
        new CapturedRowFormat(Columns, declaredKey, registry, isExact, isNeeded);

    public override void Write(object?[] value, IBufferWriter<byte> destination) =>
        throw new NotSupportedException("Only its connector writes a captured table.");

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        var change = ChangeEnvelope.Read(_records, bytes);
        if (!_plansBySchema.TryGetValue(change.Schema, out var plan))
        {
            plan = PlanRow(ChangeEnvelope.Of(change.Schema));
            _plansBySchema.AddOrUpdate(change.Schema, plan);
        }

        if (plan.Envelope.FindNewRow(change.Value) is not { } fields)
        {
            return Deletion;
        }

        return Array.ConvertAll(plan.Fields, field => field?.Read(fields));
    }

    /// <summary>What a key in plain JSON does not say about a value: its unit or scale, and its kind.</summary>
    private static SqlType GetEncoding(DataType field) => field.Kind switch
    {
        DataKind.Decimal => new UnscaledDecimal(field.Scale),
        _ when LogicalTypes.Find(field) is { } logical => logical,
        DataKind.Int8 or DataKind.Int16 or DataKind.Int32 => SqlType.Bigint,
        _ => CapturedTypes.GetColumnType(field),
    };

    private RowPlan PlanRow(ChangeEnvelope envelope)
    {
        foreach (var key in declaredKey.Fields)
        {
            var current = envelope.Row.Fields.FirstOrDefault(field => field.Name == key.Name);
            if (current is null || GetEncoding(current.Type) != GetEncoding(key.Type))
            {
                throw new ChangeException(CapturedKeyFormat.KeyChanged);
            }
        }

        var fields = Columns.Select(
            column => isNeeded(column.Name) ? new CapturedField(envelope.Row, column, isExact) : null);
        return new RowPlan(envelope, [.. fields]);
    }

    /// <param name="Fields">One for each column; null if the column is not needed.</param>
    private sealed record RowPlan(ChangeEnvelope Envelope, CapturedField?[] Fields);
}
