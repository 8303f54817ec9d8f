using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Functions.Extensions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Testing;

/// <summary>
/// Runs test cases. Each input line is one case in JSON, which runs with fresh state and produces one line of output.
/// </summary>
public static class SqlTests
{
    internal static readonly JsonWriterOptions Options = new()
    {
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>The function catalogs, by the folder of their user-defined functions.</summary>
    private static readonly ConcurrentDictionary<string, FunctionCatalog> Functions = [];

    public static async Task RunAsync(TextReader input, TextWriter output, CancellationToken cancellation = default)
    {
        while (await input.ReadLineAsync(cancellation) is { } line)
        {
            if (!string.IsNullOrWhiteSpace(line))
            {
                await output.WriteLineAsync(Run(line).AsMemory(), cancellation);
                await output.FlushAsync(cancellation);
            }
        }
    }

    /// <summary>Runs one case. Errors are reported in the response.</summary>
    public static string Run(string line)
    {
        using var host = new TestHost();
        Engine? engine = null;
        (int? Statement, string Message)? error = null;
        TestCase? testCase = null;
        try
        {
            testCase = JsonSerializer.Deserialize(line, CaseFormat.Default.TestCase)!;
            CreateSchemasAndTopics(testCase, host);
            engine = CreateEngine(testCase, host);
            error = ExecuteStatements(testCase, engine, new Assertions(host));
            if (error is null)
            {
                error = SendInputs(testCase, engine, host);
            }
        }
        catch (JsonException e)
        {
            error = (null, $"The case is no valid JSON: {e.Message}");
        }
        catch (Exception e) when (e is InvalidSchemaException or ArgumentException)
        {
            error = (null, $"A schema of the case is invalid: {e.Message}");
        }

        try
        {
            var requests = error is null ? testCase?.Requests : null;
            return WriteJson(writer => new CaseResultWriter(writer, engine, host).Write(error, requests ?? []));
        }
        catch (Exception e) when (IsCausedByTestCase(e))
        {
            // A record could not be decoded with the formats of its source.
            using var emptyHost = new TestHost();
            return WriteJson(
                writer => new CaseResultWriter(writer, null, emptyHost).Write(error ?? (null, e.Message), []));
        }
    }

    private static void CreateSchemasAndTopics(TestCase testCase, TestHost host)
    {
        foreach (var schema in testCase.Schemas ?? [])
        {
            var format = Enum.Parse<SchemaFormat>(schema.Type ?? nameof(SchemaFormat.Avro), ignoreCase: true);
            var references = (schema.References ?? [])
                .Select(reference => new ReferencedSchema(reference.Name, reference.Schema, []));
            host.Schemas.Add(schema.Subject, format, schema.Schema, schema.Id, [.. references]);
        }

        foreach (var topic in testCase.Topics ?? [])
        {
            host.CreateTopic(topic.Name, topic.Partitions ?? 1);
        }
    }

    private static Engine CreateEngine(TestCase testCase, TestHost host)
    {
        var properties = testCase.Properties ?? [];
        var settings = properties.ToDictionary(property => property.Key, property => property.Value.ToString());
        var extensionFolder = settings.GetValueOrDefault("ksql.extension.dir");
        var functions = extensionFolder is null ? null : Functions.GetOrAdd(extensionFolder, LoadFunctions);
        return host.CreateEngine(settings, functions);
    }

    private static FunctionCatalog LoadFunctions(string folder) => ExtensionFolder.Add(
        FunctionCatalog.Standard,
        folder,
        (text, isProblem) =>
        {
            if (isProblem)
            {
                Console.Error.WriteLine(text);
            }
        });

    internal static string WriteJson(Action<Utf8JsonWriter> write)
    {
        using var stream = new MemoryStream();
        using (var writer = new Utf8JsonWriter(stream, Options))
        {
            write(writer);
        }

        return Encoding.UTF8.GetString(stream.ToArray());
    }

    /// <summary>
    /// Whether a test case's statements or records can cause this exception. Any other exception indicates a bug and is
    /// left unhandled.
    /// </summary>
    internal static bool IsCausedByTestCase(Exception e) =>
        e is SqlException or Streams.StreamsException or FormatException or ArithmeticException or ArgumentException
            or InvalidOperationException
            or InvalidCastException or JsonException or NotSupportedException;

    private static (int? Statement, string Message)? ExecuteStatements(
        TestCase testCase, Engine engine, Assertions assertions)
    {
        var variables = new Dictionary<string, string>();
        for (var i = 0; i < testCase.Statements.Count; i++)
        {
            try
            {
                foreach (var text in StatementTexts.Split(testCase.Statements[i]))
                {
                    var statement = engine.Parse(StatementTexts.Substitute(text, variables)).Single();
                    ExecuteStatement(statement, engine, variables, assertions);
                }
            }
            catch (Exception e) when (IsCausedByTestCase(e))
            {
                return (i, e.Message);
            }
        }

        return null;
    }

    /// <summary>
    /// Executes a statement. Read-only statements are skipped, because no user reads their responses.
    /// </summary>
    private static void ExecuteStatement(
        Statement statement, Engine engine, Dictionary<string, string> variables, Assertions assertions)
    {
        switch (statement)
        {
            case DefineVariable { Value: { } value } define:
                variables[define.Name] = value;
                break;
            case DefineVariable undefine:
                variables.Remove(undefine.Name);
                break;
            case AssertValues values:
                assertions.Check(values, engine);
                break;
            case AssertSource source:
                Assertions.Check(source, engine);
                break;
            case ReadOnlyStatement and not (AssertTopic or AssertSchema):
                break;
            default:
                engine.Execute(statement);
                break;
        }
    }

    private static (int? Statement, string Message)? SendInputs(TestCase testCase, Engine engine, TestHost host)
    {
        foreach (var input in testCase.Inputs ?? [])
        {
            try
            {
                var sources = engine.Sources.Where(source => source.Topic == input.Topic).ToList();
                var source = sources.Find(source => source.Keys.Count > 0) ?? sources.FirstOrDefault();
                host.Write(new TestRecord(
                    input.Topic,
                    TopicValues.SerializeKey(input.Key, input.Window, source),
                    TopicValues.SerializeValue(input.Value, source),
                    input.Timestamp ?? 0,
                    [.. (input.Headers ?? []).Select(header => KeyValuePair.Create(header.Key, header.Value))],
                    IsInput: true));
            }
            catch (Exception e) when (IsCausedByTestCase(e))
            {
                return (null, e.Message);
            }
        }

        return null;
    }
}
