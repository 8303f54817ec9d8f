using Milena.Client;

namespace Milena.Operations.Topics;

/// <summary>
/// What people have written about topics. A note is a setting that Milena's brokers report only by name, so it has the
/// topic's rights, ends with the topic, and does not reach tools that copy or compare settings.
/// </summary>
public static class TopicNotes
{
    public const string Setting = "milena.note";

    extension(AdminClient admin)
    {
        /// <returns>
        /// By topic; empty for one without a note. Topics with hidden settings, or on brokers without notes, are left
        /// out.
        /// </returns>
        public async Task<IReadOnlyDictionary<string, string>> ReadNotesAsync(
            IEnumerable<string> topics, CancellationToken cancellation = default)
        {
            var found = await admin.DescribeConfigsAsync(
                topics.Select(ConfigResource.Topic), [Setting], cancellation: cancellation)
                .ConfigureAwait(false);
            return found.Values.Where(pair => pair.Value.ContainsKey(Setting))
                .ToDictionary(pair => pair.Key.Name, pair => pair.Value[Setting].Value ?? "");
        }

        /// <param name="note">Blank to remove it.</param>
        /// <exception cref="ClientException">
        /// The note is too long, or this client may not change the topic's settings.
        /// </exception>
        public Task WriteNoteAsync(string topic, string note, CancellationToken cancellation = default)
        {
            var change = string.IsNullOrWhiteSpace(note)
                ? ConfigChange.Reset(Setting)
                : ConfigChange.Set(Setting, note.Trim());
            return admin.AlterConfigsAsync(ConfigResource.Topic(topic), [change], cancellation: cancellation);
        }
    }
}
