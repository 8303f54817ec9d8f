using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.InteropServices.Marshalling;

namespace Milena.Streams.Disk;

/// <summary>The functions of RocksDB's C API that the disk uses.</summary>
/// <remarks>A function that can fail stores its message in <c>error</c>, which must be zero before the call.</remarks>
internal static unsafe partial class RocksApi
{
    private const string Library = "rocksdb";

    static RocksApi() => NativeLibrary.SetDllImportResolver(typeof(RocksApi).Assembly, LoadLibrary);

    public static bool IsLoadable => LoadLibrary(Library, typeof(RocksApi).Assembly, path: null) != 0;

    /// <exception cref="IOException">There is an error.</exception>
    public static void ThrowIfFailed(nint error)
    {
        if (error != 0)
        {
            var message = Marshal.PtrToStringAnsi(error);
            Free(error);
            throw new IOException(message);
        }
    }

    /// <summary>The package has the build for musl beside that for glibc, under a name of its own.</summary>
    private static nint LoadLibrary(string name, Assembly assembly, DllImportSearchPath? path)
    {
        var isLoaded = NativeLibrary.TryLoad(name, assembly, path, out var library)
            || NativeLibrary.TryLoad($"{name}-musl", assembly, path, out library);
        return isLoaded ? library : 0;
    }

    [LibraryImport(Library, EntryPoint = "rocksdb_free")]
    public static partial void Free(nint memory);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_create")]
    public static partial nint CreateOptions();

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_create_if_missing")]
    public static partial void SetCreateIfMissing(nint options, byte creates);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_write_buffer_size")]
    public static partial void SetWriteBufferSize(nint options, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_write_buffer_number")]
    public static partial void SetMaxWriteBuffers(nint options, int count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_background_jobs")]
    public static partial void SetMaxBackgroundJobs(nint options, int count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_compaction_style")]
    public static partial void SetCompactionStyle(nint options, int style);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_level0_file_num_compaction_trigger")]
    public static partial void SetCompactionTrigger(nint options, int runs);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_compaction_readahead_size")]
    public static partial void SetCompactionReadahead(nint options, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_keep_log_file_num")]
    public static partial void SetKeptLogFiles(nint options, nuint count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_log_file_size")]
    public static partial void SetMaxLogFileSize(nint options, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_manifest_preallocation_size")]
    public static partial void SetManifestPreallocation(nint options, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_stats_dump_period_sec")]
    public static partial void SetStatisticsPeriod(nint options, uint seconds);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_avoid_flush_during_shutdown")]
    public static partial void SetAvoidFlushAtClose(nint options, byte avoids);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_memtable_prefix_bloom_size_ratio")]
    public static partial void SetWriteBufferFilterRatio(nint options, double ratio);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_memtable_whole_key_filtering")]
    public static partial void SetWriteBufferFiltersKeys(nint options, byte filters);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_block_based_table_factory")]
    public static partial void SetTableOptions(nint options, nint tableOptions);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_create")]
    public static partial nint CreateTableOptions();

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_block_cache")]
    public static partial void SetBlockCache(nint tableOptions, nint cache);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_filter_policy")]
    public static partial void SetFilter(nint tableOptions, nint filter);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_index_type")]
    public static partial void SetIndexType(nint tableOptions, int type);

    [LibraryImport(Library, EntryPoint = "rocksdb_cache_create_lru")]
    public static partial nint CreateCache(nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_filterpolicy_create_bloom_full")]
    public static partial nint CreateBloomFilter(double bitsPerKey);

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_create")]
    public static partial nint CreateReadOptions();

    [LibraryImport(Library, EntryPoint = "rocksdb_writeoptions_create")]
    public static partial nint CreateWriteOptions();

    [LibraryImport(Library, EntryPoint = "rocksdb_writeoptions_disable_WAL")]
    public static partial void DisableWriteAheadLog(nint writeOptions, int disables);

    [LibraryImport(Library, EntryPoint = "rocksdb_flushoptions_create")]
    public static partial nint CreateFlushOptions();

    [LibraryImport(Library, EntryPoint = "rocksdb_flushoptions_set_wait")]
    public static partial void SetFlushWaits(nint flushOptions, byte waits);

    [LibraryImport(Library, EntryPoint = "rocksdb_envoptions_create")]
    public static partial nint CreateFileOptions();

    [LibraryImport(Library, EntryPoint = "rocksdb_ingestexternalfileoptions_create")]
    public static partial nint CreateIngestOptions();

    [LibraryImport(Library, EntryPoint = "rocksdb_ingestexternalfileoptions_set_move_files")]
    public static partial void SetIngestMovesFiles(nint ingestOptions, byte moves);

    [LibraryImport(Library, EntryPoint = "rocksdb_open", StringMarshallingCustomType = typeof(AnsiStringMarshaller))]
    public static partial nint Open(nint options, string path, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_close")]
    public static partial void Close(nint database);

    [LibraryImport(Library, EntryPoint = "rocksdb_destroy_db",
        StringMarshallingCustomType = typeof(AnsiStringMarshaller))]
    public static partial void Destroy(nint options, string path, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_property_int",
        StringMarshallingCustomType = typeof(AnsiStringMarshaller))]
    public static partial int GetProperty(nint database, string name, out ulong value);

    [LibraryImport(Library, EntryPoint = "rocksdb_flush")]
    public static partial void Flush(nint database, nint flushOptions, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_get_pinned")]
    public static partial nint Get(
        nint database, nint readOptions, ReadOnlySpan<byte> key, nuint keyLength, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_pinnableslice_value")]
    public static partial byte* ReadSlice(nint slice, out nuint length);

    [LibraryImport(Library, EntryPoint = "rocksdb_pinnableslice_destroy")]
    public static partial void DestroySlice(nint slice);

    [LibraryImport(Library, EntryPoint = "rocksdb_writebatch_create")]
    public static partial nint CreateBatch();

    [LibraryImport(Library, EntryPoint = "rocksdb_writebatch_put")]
    public static partial void PutInBatch(nint batch, byte[] key, nuint keyLength, byte[] value, nuint valueLength);

    [LibraryImport(Library, EntryPoint = "rocksdb_writebatch_delete")]
    public static partial void DeleteInBatch(nint batch, byte[] key, nuint keyLength);

    [LibraryImport(Library, EntryPoint = "rocksdb_writebatch_clear")]
    public static partial void ClearBatch(nint batch);

    [LibraryImport(Library, EntryPoint = "rocksdb_writebatch_destroy")]
    public static partial void DestroyBatch(nint batch);

    [LibraryImport(Library, EntryPoint = "rocksdb_write")]
    public static partial void Write(nint database, nint writeOptions, nint batch, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_sstfilewriter_create")]
    public static partial nint CreateFileWriter(nint fileOptions, nint options);

    [LibraryImport(Library, EntryPoint = "rocksdb_sstfilewriter_open",
        StringMarshallingCustomType = typeof(AnsiStringMarshaller))]
    public static partial void OpenFile(nint writer, string path, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_sstfilewriter_put")]
    public static partial void PutInFile(
        nint writer, byte[] key, nuint keyLength, byte[] value, nuint valueLength, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_sstfilewriter_delete")]
    public static partial void DeleteInFile(nint writer, byte[] key, nuint keyLength, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_sstfilewriter_finish")]
    public static partial void FinishFile(nint writer, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_sstfilewriter_destroy")]
    public static partial void DestroyFileWriter(nint writer);

    [LibraryImport(Library, EntryPoint = "rocksdb_ingest_external_file",
        StringMarshallingCustomType = typeof(AnsiStringMarshaller))]
    public static partial void IngestFiles(
        nint database, string[] paths, nuint count, nint ingestOptions, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_create_iterator")]
    public static partial nint CreateIterator(nint database, nint readOptions);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_seek_to_first")]
    public static partial void SeekFirst(nint iterator);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_seek_to_last")]
    public static partial void SeekLast(nint iterator);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_seek")]
    public static partial void SeekAtOrAfter(nint iterator, byte[] key, nuint keyLength);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_seek_for_prev")]
    public static partial void SeekAtOrBefore(nint iterator, byte[] key, nuint keyLength);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_valid")]
    public static partial byte HasEntry(nint iterator);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_key")]
    public static partial byte* ReadKey(nint iterator, out nuint length);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_value")]
    public static partial byte* ReadValue(nint iterator, out nuint length);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_next")]
    public static partial void MoveNext(nint iterator);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_prev")]
    public static partial void MovePrevious(nint iterator);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_get_error")]
    public static partial void GetIteratorError(nint iterator, ref nint error);

    [LibraryImport(Library, EntryPoint = "rocksdb_iter_destroy")]
    public static partial void DestroyIterator(nint iterator);
}
