using Milena.Connectors.S3.Iceberg;
using Milena.ObjectStorage;
using Parquet;

namespace Milena.Connectors.S3;

/// <summary>Parquet, with a column for each field.</summary>
/// <param name="table">The Iceberg table that gets the objects, if any.</param>
internal sealed class ParquetFormat(string codec, IcebergTable? table = null) : RecordFormat
{
    /// <summary>The codecs by their names in <c>parquet.codec</c>, each with its part of the file extension.</summary>
    public static readonly IReadOnlyDictionary<string, (CompressionMethod Method, string Extension)> Codecs =
        new Dictionary<string, (CompressionMethod, string)>
        {
            ["none"] = (CompressionMethod.None, ""),
            ["snappy"] = (CompressionMethod.Snappy, ".snappy"),
            ["gzip"] = (CompressionMethod.Gzip, ".gz"),
            ["zstd"] = (CompressionMethod.Zstd, ".zstd"),
            ["brotli"] = (CompressionMethod.Brotli, ".br"),
            ["lz4_raw"] = (CompressionMethod.Lz4Raw, ".lz4raw"),
        };

    public override string Extension => $"{Codecs[codec].Extension}.parquet";

    public override bool NeedsFields => true;

    public override ObjectContent Begin() => new Table(Codecs[codec].Method, table);

    private sealed class Table(CompressionMethod method, IcebergTable? table) : TableContent
    {
        /// <summary>Rows are held in memory until their group is written.</summary>
        private const long GroupBytes = 16 * 1024 * 1024;

        /// <summary>If this many strings are all different, no dictionary encoding is tried.</summary>
        private const int DictionarySampleSize = 1000;

        /// <summary>The Parquet library writes dates and timestamps only from .NET's types.</summary>
        public override bool TakesAllYears => false;

        /// <summary>
        /// False for Iceberg tables, where a single time of day out of range fails every query of its column.
        /// </summary>
        public override bool TakesAllTimes => table is null;

        protected override bool KeepsDigits => table is not null;

        public override int? MaxDigits(Schema? schema) =>
            schema is not null && ParquetRow.IsDecimalWrittenAsString(schema) ? null : ParquetRow.DecimalDigits;

        protected override void Check(Schema schema)
        {
            _ = new ParquetRow(schema);
            table?.ReserveColumns(schema, isGuessed: false);
        }

        protected override void CheckGuess(Schema guessed)
        {
            _ = new ParquetRow(SchemaGuess.ResolveUnknownTypes(guessed));
            if (table?.PlannedSchema.AdaptInferredSchema(guessed) is { } known)
            {
                table.ReserveColumns(known, isGuessed: true);
            }
            else if (table?.PlannedSchema.LastColumnId == 0)
            {
                // The table has no columns yet, and all values so far are null. Validate the fields now, because they
                // become the first columns unless a later record has a value.
                _ = TableSchema.Empty.MergeWith(SchemaGuess.ResolveUnknownTypes(guessed));
            }
        }

        /// <remarks>A file needs a column even if all of its values are null.</remarks>
        protected override Schema Complete(Schema guessed)
        {
            if (table is null)
            {
                return base.Complete(guessed);
            }

            if (table.PlannedSchema.LastColumnId == 0)
            {
                table.ReserveColumns(base.Complete(guessed), isGuessed: false);
            }

            return table.PlannedSchema.AdaptInferredSchema(guessed) ?? table.PlannedSchema.ToSchema();
        }

        protected override async Task WriteAsync(
            Schema schema, Rows rows, ObjectUpload to, CancellationToken cancellation)
        {
            var row = new ParquetRow(schema, hasMicroseconds: table is not null);
            var options = new ParquetOptions
            {
                CompressionMethod = method,
                DictionaryEncodingSampleSize = DictionarySampleSize,
            };
            foreach (var column in row.Columns.Where(column => column.Field.ClrType == typeof(ReadOnlyMemory<char>)))
            {
                options.ColumnEncodingHints[column.Field.Path.ToString()] = EncodingHint.Dictionary;
            }

            await using var writer =
                await ParquetWriter.CreateAsync(row.Schema, to, options, cancellationToken: cancellation);
            var footer = new ParquetFooter(writer);
            if (table is not null)
            {
                footer.SetFieldIds([.. table.CommittedSchema.GetFieldIds(schema)]);
            }

            var rowsInGroup = 0;
            var groupStart = 0L;
            foreach (var values in rows.Values)
            {
                row.Add((object?[])values!);
                rowsInGroup++;
                if (rows.BytesRead() - groupStart >= GroupBytes)
                {
                    await WriteGroupAsync(writer, row, cancellation);
                    await to.SendPartsAsync(cancellation);
                    rowsInGroup = 0;
                    groupStart = rows.BytesRead();
                }
            }

            if (rowsInGroup > 0)
            {
                await WriteGroupAsync(writer, row, cancellation);
            }

            footer.RestorePaths();
        }

        private static async Task WriteGroupAsync(ParquetWriter writer, ParquetRow row, CancellationToken cancellation)
        {
            using var group = writer.CreateRowGroup();
            foreach (var column in row.Columns)
            {
                await column.WriteAsync(group, cancellation);
            }

            group.CompleteValidate();
        }
    }
}
