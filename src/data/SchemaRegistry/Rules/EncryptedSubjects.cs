using System.Collections.Concurrent;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>
/// Says which subjects of one state encrypt data. Brokers ask for each batch, so the results are cached. Thread-safe.
/// </summary>
internal sealed class EncryptedSubjects(SchemaReader reader, RegistryState state)
{
    private readonly ConcurrentDictionary<string, bool> _bySubject = new();
    private readonly ConcurrentDictionary<string, bool> _byTopic = new();
    private readonly ConcurrentDictionary<(string Topic, bool IsKey), string> _subjects = new();

    /// <summary>Records of a subject that is named after their type can be in any topic.</summary>
    private readonly Lazy<bool> _hasRecordSubjects = new(() => state.Subjects.Keys
        .Where(subject => !IsNamedAfterTopic(subject) && SubjectName.ContextOf(subject) == SubjectName.DefaultContext)
        .Any(subject => FindEncryptingVersion(state, subject) is not null));

    /// <summary>Whether the subject's newest version encrypts any of its data.</summary>
    public bool Contains(string subject) =>
        _bySubject.GetOrAdd(subject, static (name, self) => self.EncryptsData(name), this);

    public bool MayApplyTo(string topic) =>
        _hasRecordSubjects.Value
        || _byTopic.GetOrAdd(
            topic,
            static (name, self) => self.Contains(self.FindSubjectOf(name, isKey: true))
                || self.Contains(self.FindSubjectOf(name, isKey: false)),
            this);

    /// <summary>Follows an alias, but not into another context, whose schemas a broker cannot tell by their ids.</summary>
    public string FindSubjectOf(string topic, bool isKey) => _subjects.GetOrAdd((topic, isKey), ResolveSubject, state);

    private static string ResolveSubject((string Topic, bool IsKey) part, RegistryState state)
    {
        var subject = part.IsKey ? $"{part.Topic}-key" : $"{part.Topic}-value";
        var target = state.ResolveAlias(subject);
        return SubjectName.ContextOf(target) == SubjectName.DefaultContext ? target : subject;
    }

    private static bool IsNamedAfterTopic(string subject) =>
        subject.EndsWith("-key", StringComparison.Ordinal) || subject.EndsWith("-value", StringComparison.Ordinal);

    private static (SchemaVersion Version, SchemaRules Rules)? FindEncryptingVersion(
        RegistryState state, string subject)
    {
        if (state.LiveVersionsOf(subject).LastOrDefault() is { RuleSet: not null } latest
            && SchemaRules.Of(latest.Metadata, latest.RuleSet) is { Encrypts: true } rules)
        {
            return (latest, rules);
        }

        return null;
    }

    private bool EncryptsData(string subject) =>
        FindEncryptingVersion(state, subject) is (var latest, var rules)
        && (reader.TryRead(state, latest) is not { } schema || rules.EncryptsDataOf(schema));
}
