using System.Buffers;
using System.Text;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>Objects that have one schema for all their values. For values without a schema, one is inferred.</summary>
internal abstract class TableContent : ObjectContent
{
    private Schema? _declaredSchema;
    private Schema? _inferredSchema;
    private Schema? _sealedSchema;

    /// <summary>Whether an integer has lost digits when it was written.</summary>
    public bool HasRoundedIntegers { get; private set; }

    /// <summary>
    /// Whether the format supports dates and timestamps outside the years 1 to 9999. Connect represents those as
    /// numbers.
    /// </summary>
    public virtual bool TakesAllYears => true;

    /// <summary>
    /// Whether the format supports negative times of day and times from 24:00 on. Connect represents those as numbers.
    /// </summary>
    public virtual bool TakesAllTimes => true;

    /// <summary>
    /// Whether to reject a schemaless value if widening a field from integer to double would lose precision.
    /// </summary>
    protected virtual bool KeepsDigits => false;

    /// <summary>The maximum precision of a decimal; null for no limit.</summary>
    public abstract int? MaxDigits(Schema? schema);

    public sealed override bool Takes(Schema? schema)
    {
        if (schema is null)
        {
            return true;
        }

        var matchesDeclared = _declaredSchema is null || _declaredSchema.Equals(schema);
        return _inferredSchema is null && matchesDeclared;
    }

    public sealed override void Add(Schema? schema, object? value, IBufferWriter<byte> to)
    {
        if (value is null)
        {
            throw new DataException("There is nothing to write: the record has null there.");
        }

        if (schema is not null)
        {
            // Check the schema only after the value is written. The check reserves Iceberg columns, and a rejected
            // record must not reserve any.
            RowCodec.Write(to, schema, value, this);
            if (_declaredSchema is null)
            {
                Check(schema);
            }

            _declaredSchema = schema;
            return;
        }

        if (_declaredSchema is not null)
        {
            throw new DataException("The value has no schema, and those before it in the same object have one.");
        }

        var guessed = SchemaGuess.Widen(_inferredSchema, value, KeepsDigits);
        RowCodec.Write(to, null, value, this);
        if (!ReferenceEquals(guessed, _inferredSchema))
        {
            CheckGuess(guessed);
        }

        _inferredSchema = guessed;
    }

    /// <summary>Decides the schema with which the values are written. Call it after the last value.</summary>
    public Schema SealSchema()
    {
        _sealedSchema = _declaredSchema ?? Complete(_inferredSchema!);
        return _sealedSchema;
    }

    public sealed override async Task WriteAsync(
        StagedBytes waiting, int count, ObjectUpload to, CancellationToken cancellation)
    {
        await using var source = waiting.OpenRead();
        await using var buffered = new BufferedStream(source, StagingArea.BlockBytes);
        using var reader = new BinaryReader(buffered, Encoding.UTF8);
        var schema = _sealedSchema ?? SealSchema();
        var values = Enumerable.Range(0, count).Select(_ => ReadStagedValue(schema, reader));
        await WriteAsync(schema, new Rows(values, BytesRead: () => source.Position), to, cancellation);
    }

    /// <exception cref="DataException">The format cannot represent the schema.</exception>
    protected abstract void Check(Schema schema);

    /// <inheritdoc cref="Check"/>
    protected virtual void CheckGuess(Schema guessed) => Check(SchemaGuess.ResolveUnknownTypes(guessed));

    /// <summary>The schema with which values of a guessed schema are written.</summary>
    protected virtual Schema Complete(Schema guessed) => SchemaGuess.ResolveUnknownTypes(guessed);

    protected abstract Task WriteAsync(Schema schema, Rows rows, ObjectUpload to, CancellationToken cancellation);

    private object? ReadStagedValue(Schema schema, BinaryReader reader)
    {
        var value = RowCodec.Read(reader);
        return _declaredSchema is null
            ? SchemaGuess.ConvertToSchema(schema, value, onRounded: () => HasRoundedIntegers = true)
            : value;
    }

    /// <param name="Values">In the form of <see cref="RowCodec"/>.</param>
    /// <param name="BytesRead">Roughly the bytes read so far, as a measure of the memory in use.</param>
    protected readonly record struct Rows(IEnumerable<object?> Values, Func<long> BytesRead);
}
