using System;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Linq;
using System.Text;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Text;

namespace Milena.Protocol.Generator;

/// <summary>
/// Turns every .spec file of a project into codecs, and all of them together into the catalog of APIs.
/// </summary>
/// <remarks>
/// A file is parsed and emitted again only when its own text changes, the catalog only when an API is added, removed or
/// renamed.
/// </remarks>
[Generator(LanguageNames.CSharp)]
public sealed class SpecGenerator : IIncrementalGenerator
{
    /// <summary>The names of the pipeline steps, which tests use to see which steps ran again.</summary>
    public const string ParseStep = "Parse";

    public const string ClashesStep = "Clashes";
    public const string CatalogStep = "Catalog";

    private static readonly DiagnosticDescriptor InvalidSpecDiagnostic = new(
        "MILENA001",
        "Wrong message spec",
        "{0}",
        "Milena.Protocol",
        DiagnosticSeverity.Error,
        isEnabledByDefault: true);

    public void Initialize(IncrementalGeneratorInitializationContext context)
    {
        var files = context.AdditionalTextsProvider
            .Where(file => file.Path.EndsWith(".spec", StringComparison.Ordinal))
            .Select((file, cancellation) => SpecFile.Parse(file.Path, file.GetText(cancellation)?.ToString()))
            .WithTrackingName(ParseStep);
        var clashes = files.SelectMany((file, _) => file.Names)
            .Collect()
            .Select((names, _) => new Clashes(names))
            .WithTrackingName(ClashesStep);
        var apis = files.SelectMany((file, _) => file.Apis).Collect().WithTrackingName(CatalogStep);
        context.RegisterSourceOutput(
            files.Combine(clashes), (output, pair) => EmitMessages(output, pair.Left, pair.Right));
        context.RegisterSourceOutput(apis, EmitCatalog);
    }

    private static void EmitMessages(SourceProductionContext context, SpecFile file, Clashes clashes)
    {
        var errors = file.Errors.Concat(clashes.GetErrorsInFile(file.Path)).ToList();
        foreach (var error in errors)
        {
            var position = new LinePosition(error.Line - 1, 0);
            var location = Location.Create(file.Path, default, new LinePositionSpan(position, position));
            context.ReportDiagnostic(Diagnostic.Create(InvalidSpecDiagnostic, location, error.Message));
        }

        if (errors.Count == 0)
        {
            foreach (var message in file.Messages)
            {
                context.AddSource($"{message.Name}.g.cs", SourceText.From(MessageEmitter.Emit(message), Encoding.UTF8));
            }
        }
    }

    private static void EmitCatalog(
        SourceProductionContext context, ImmutableArray<(string Kind, int Key, string Name)> apis)
    {
        if (apis.Length > 0)
        {
            context.AddSource(
                "ApiCatalog.g.cs", SourceText.From(CatalogEmitter.Emit([.. apis.Distinct()]), Encoding.UTF8));
        }
    }

    /// <summary>A parsed file. Equal when path and text are, so that an unchanged spec is not emitted again.</summary>
    private sealed class SpecFile : IEquatable<SpecFile>
    {
        private readonly string? _text;

        private SpecFile(
            string path, string? text, IReadOnlyList<MessageSpec> messages, IReadOnlyList<SpecError> errors)
        {
            Path = path;
            _text = text;
            Messages = messages;
            Errors = errors;
        }

        public string Path { get; }
        public IReadOnlyList<MessageSpec> Messages { get; }
        public IReadOnlyList<SpecError> Errors { get; }

        public IEnumerable<(string Kind, int Key, string Name)> Apis => ValidMessages
            .Where(message => message.Kind is "request" or "response")
            .Select(message => (message.Kind, message.ApiKey, message.Name));

        public IEnumerable<(string Path, int Line, string Kind, int Key, string Name)> Names =>
            ValidMessages.Select(message => (Path, message.Line, message.Kind, message.ApiKey, message.Name));

        private IReadOnlyList<MessageSpec> ValidMessages => Errors.Count > 0 ? [] : Messages;

        public static SpecFile Parse(string path, string? text)
        {
            if (text is null)
            {
                return new SpecFile(path, text, [], [new SpecError(1, "the file cannot be read")]);
            }

            var (messages, errors) = SpecParser.Parse(text);
            return new SpecFile(path, text, messages, errors);
        }

        public bool Equals(SpecFile? other) => other is not null && other.Path == Path && other._text == _text;

        public override bool Equals(object? obj) => Equals(obj as SpecFile);

        public override int GetHashCode() => Path.GetHashCode() ^ (_text?.GetHashCode() ?? 0);
    }

    /// <summary>
    /// The errors for messages in different files that share a name or an API key. Usually there are none.
    /// </summary>
    /// <remarks>
    /// Compared by value, so that the incremental generator can skip this step while the clashes stay the same.
    /// </remarks>
    private sealed class Clashes : IEquatable<Clashes>
    {
        private readonly List<(string Path, int Line, string Message)> _clashes = [];

        public Clashes(ImmutableArray<(string Path, int Line, string Kind, int Key, string Name)> names)
        {
            foreach (var sameName in names.GroupBy(entry => entry.Name))
            {
                var first = sameName.First();
                foreach (var entry in sameName.Skip(1))
                {
                    _clashes.Add((entry.Path, entry.Line, $"{entry.Name} is already defined in {first.Path}"));
                }
            }

            foreach (var sameKey in names.Where(entry => entry.Kind == "request").GroupBy(entry => entry.Key))
            {
                var first = sameKey.First();
                foreach (var entry in sameKey.Where(entry => entry.Name != first.Name))
                {
                    var message = $"API key {entry.Key} of {entry.Name} is already that of {first.Name}";
                    _clashes.Add((entry.Path, entry.Line, message));
                }
            }
        }

        public IEnumerable<SpecError> GetErrorsInFile(string path) =>
            _clashes.Where(clash => clash.Path == path).Select(clash => new SpecError(clash.Line, clash.Message));

        public bool Equals(Clashes? other) => other is not null && _clashes.SequenceEqual(other._clashes);

        public override bool Equals(object? obj) => Equals(obj as Clashes);

        public override int GetHashCode() => _clashes.Count;
    }
}
